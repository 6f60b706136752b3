// Changes of the topology, and other work of operators.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/input/quantity.h"
#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"
#include "membership/tags.h"

namespace torc::resp::handlers {
namespace {

void request_document(node::Request request, Action& action) {
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kDocument;
  action.request = std::move(request);
}

}  // namespace

void plan_change(const Arguments& arguments, Connection&, Action& action) {
  std::vector<std::string_view> words;
  for (size_t i = 1; i < arguments.size(); ++i) words.push_back(arguments[i]);
  auto steps = node::ChangeSteps::parse(words);
  if (!steps) return answer_error("ERR " + steps.error(), action);
  request_document(node::PlanRequest{*std::move(steps)}, action);
}

void commit_plan(const Arguments& arguments, Connection&, Action& action) {
  request_document(node::CommitRequest{std::string(arguments[1])}, action);
}

void abort_change(const Arguments&, Connection&, Action& action) {
  request_document(node::AbortRequest{}, action);
}

void finalize(const Arguments&, Connection&, Action& action) {
  request_document(node::FinalizeRequest{}, action);
}

void accept_loss(const Arguments& arguments, Connection&, Action& action) {
  request_document(node::AcceptLossRequest{std::string(arguments[1])}, action);
}

void tag(const Arguments& arguments, Connection&, Action& action) {
  node::TagRequest request{.member = std::string(arguments[1]), .changes = {}};
  for (size_t i = 2; i < arguments.size(); ++i) {
    if (arguments[i].contains('\n')) return answer_error("ERR a tag has no line breaks", action);
    // Room to remove all tags, and to set new ones.
    if (request.changes.size() + arguments[i].size() > 2 * membership::kTagsBytesMax) {
      return answer_error("ERR the tags of a member have at most " +
                              std::to_string(membership::kTagsBytesMax) + " bytes together",
                          action);
    }
    request.changes.append(arguments[i]).push_back('\n');
  }
  resp::request(std::move(request), Rendering::kOk, action);
}

// [RATE bytes/s] [PAUSE | RESUME]
void migration(const Arguments& arguments, Connection&, Action& action) {
  node::MigrationRequest request;
  for (size_t i = 1; i < arguments.size(); ++i) {
    const bool is_pause = equals_word(arguments[i], "PAUSE");
    if (is_pause || equals_word(arguments[i], "RESUME")) {
      request.paused = is_pause;
      continue;
    }
    if (!equals_word(arguments[i], "RATE") || ++i == arguments.size()) {
      return answer_error("ERR syntax error: TORC.MIGRATION [RATE bytes/s | PAUSE | RESUME]",
                          action);
    }
    const auto rate = input::parse_rate(arguments[i], input::kByte);
    if (!rate || *rate < node::kMigrationRateMin) {
      return answer_error("ERR '" + escaped(arguments[i], 32) + "' is no rate of at least " +
                              std::to_string(node::kMigrationRateMin) +
                              " bytes per second; to stop a move, pause it",
                          action);
    }
    request.rate = *rate;
  }
  request_document(request, action);
}

// [OUT-AFTER duration | OUT-AFTER NEVER] [HOLD duration | RESUME]
void autopilot(const Arguments& arguments, Connection&, Action& action) {
  using std::chrono::milliseconds;
  node::AutopilotRequest request;
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (equals_word(arguments[i], "RESUME")) {
      request.hold = milliseconds(0);
      continue;
    }
    const bool is_hold = equals_word(arguments[i], "HOLD");
    if ((!is_hold && !equals_word(arguments[i], "OUT-AFTER")) || ++i == arguments.size()) {
      return answer_error(
          "ERR syntax error: TORC.AUTOPILOT [OUT-AFTER duration | OUT-AFTER NEVER] "
          "[HOLD duration | RESUME]",
          action);
    }
    if (!is_hold && equals_word(arguments[i], "NEVER")) {
      request.out_after = milliseconds(0);
      continue;
    }
    const auto time = input::parse_duration(arguments[i], std::chrono::seconds(1));
    if (!time || *time < node::kOutAfterMin || *time > node::kAutopilotTimeMax) {
      return answer_error("ERR '" + escaped(arguments[i], 32) +
                              "' is no duration from a second to a year, like 15m or 2h",
                          action);
    }
    (is_hold ? request.hold : request.out_after) = *time;
  }
  request_document(request, action);
}

// number MAX-SIZE size [EVICT] | number MAX-SIZE NONE
void limit_database(const Arguments& arguments, Connection&, Action& action) {
  // A smaller limit is most likely a size whose unit was forgotten, and would empty a cache.
  constexpr uint64_t kLimitBytesMin = 64 << 10;
  const bool evicts = arguments.size() == 5 && equals_word(arguments[4], "EVICT");
  if (!equals_word(arguments[2], "MAX-SIZE") || (arguments.size() > 4 && !evicts)) {
    return answer_error(
        "ERR syntax error: TORC.DATABASE number MAX-SIZE size [EVICT] | number MAX-SIZE NONE",
        action);
  }
  const int64_t number = parse_integer(arguments[1]).value_or(-1);
  if (number < 0 || number >= node::kDatabases)
    return answer_error("ERR DB index is out of range", action);
  node::LimitRequest limit{.database = static_cast<node::Database>(number), .evicts = evicts};
  if (!equals_word(arguments[3], "NONE")) {
    limit.max_bytes = input::parse_size(arguments[3], input::kByte).value_or(0);
    if (limit.max_bytes < kLimitBytesMin) {
      return answer_error("ERR '" + escaped(arguments[3], 32) +
                              "' is no size of at least 64 KiB, like 100MB; 'none' removes a limit",
                          action);
    }
  } else if (evicts) {
    return answer_error("ERR a database without a limit cannot evict keys", action);
  }
  request(limit, Rendering::kOk, action);
  action.is_barrier = true;
}

void backup(const Arguments& arguments, Connection&, Action& action) {
  using enum storage::BackupStep::Kind;
  const auto is = [&](std::string_view verb, size_t count) {
    return arguments.size() == count && equals_word(arguments[1], verb);
  };
  bool is_sound = true;
  const auto number = [&](size_t index, int64_t max = INT64_MAX, int64_t min = 1) {
    const int64_t value = parse_integer(arguments[index]).value_or(-1);
    is_sound &= value >= min && value <= max;
    return value;
  };
  node::BackupRequest request;
  if (is("HOLD", 4)) {
    request.id = number(2);
    request.hold_ms = static_cast<uint32_t>(number(3, node::BackupRequest::kHoldMsMax));
  } else if (is("RELEASE", 3)) {
    request.id = number(2);
    request.hold_ms = 0;
  } else if ((is("CREATE", 5) || (is("CREATE", 6) && equals_word(arguments[5], "MOVING"))) &&
             equals_word(arguments[3], "ID")) {
    request.knows_moves = arguments.size() == 6;
    request.id = number(4);
    request.step = {.kind = kCreate, .name = std::string(arguments[2])};
  } else if (is("DONE", 3)) {
    request.whole_age_s = static_cast<uint32_t>(number(2, UINT32_MAX, 0));
  } else if (is("CHECKSUM", 4)) {
    request.wants_checksum = true;
    request.step = {
        .kind = kRead, .name = std::string(arguments[2]), .file = std::string(arguments[3])};
  } else if (is("READ", 6)) {
    request.step = {.kind = kRead,
                    .name = std::string(arguments[2]),
                    .file = std::string(arguments[3]),
                    .offset = static_cast<uint64_t>(number(4, INT64_MAX, 0)),
                    .bytes = static_cast<uint32_t>(number(5, storage::BackupStep::kReadBytesMax))};
  } else if (arguments.size() > 1) {
    for (const auto& [verb, kind] :
         {std::pair("PREPARE", kPrepare), std::pair("CREATE", kCreate),
          std::pair("DELETE", kDelete), std::pair("ABOUT", kAbout), std::pair("FILES", kFiles)}) {
      if (is(verb, 3)) request.step = {.kind = kind, .name = std::string(arguments[2])};
    }
    is_sound = request.step.kind != kList;
  }
  if (!is_sound) {
    return answer_error(
        "ERR syntax error: TORC.BACKUP [PREPARE name | HOLD id ms | RELEASE id | "
        "CREATE name [ID id [MOVING]] | DELETE name | ABOUT name | FILES name | "
        "CHECKSUM name file | READ name file offset bytes | DONE seconds]",
        action);
  }
  request_document(std::move(request), action);
}

// [PARTITION p]
void repair(const Arguments& arguments, Connection&, Action& action) {
  node::RepairRequest request;
  if (arguments.size() > 1) {
    const bool is_partition = arguments.size() == 3 && equals_word(arguments[1], "PARTITION");
    const std::optional<int64_t> partition =
        is_partition ? parse_integer(arguments[2]) : std::nullopt;
    if (!partition || *partition < 0 || *partition > INT32_MAX) {
      return answer_error("ERR syntax error: TORC.REPAIR [PARTITION number]", action);
    }
    request.partition = static_cast<uint32_t>(*partition);
  }
  action.kind = Action::Kind::kRequest;
  action.rendering = Rendering::kNumber;
  action.request = request;
}

}  // namespace torc::resp::handlers

#include "daemon/node/values/types/stream_words.h"

#include <algorithm>

#include "daemon/input/number.h"
#include "daemon/node/values/types/blocking_pops.h"

namespace torc::node::commands {
namespace {

// Like Redis, this accepts blanks, a plus sign and zeros before the number.
std::optional<uint64_t> parse_id_part(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (text.starts_with('+')) text.remove_prefix(1);
  return input::to_number<uint64_t>(text);
}

StreamId bound_at(Call& call, size_t i, bool is_upper) {
  if (call[i] == "-") return {};
  if (call[i] == "+") return StreamId::highest();
  const bool is_open = call[i].starts_with('(');
  std::optional<StreamId> id =
      parse_stream_id(call[i].substr(is_open ? 1 : 0), is_upper ? UINT64_MAX : 0);
  if (!id) call.fail(kInvalidId);
  if (id && is_open) id = is_upper ? id->previous() : id->next();
  if (!id)
    call.fail(std::string("ERR invalid ") + (is_upper ? "end" : "start") + " ID for the interval");
  return id.value_or(StreamId());
}

std::string help_advice(const Arguments& arguments) {
  return equals_word(arguments[0], "XINFO") ? ". Try XINFO HELP." : ". Try XGROUP HELP.";
}

}  // namespace

std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t sequence) {
  constexpr size_t kIdBytesMax = 127;
  if (text.size() > kIdBytesMax) return std::nullopt;
  const size_t dash = text.find('-');
  const auto ms = parse_id_part(text.substr(0, dash));
  const auto given = dash == text.npos ? sequence : parse_id_part(text.substr(dash + 1));
  if (!ms || !given) return std::nullopt;
  return StreamId{*ms, *given};
}

StreamId id_at(Call& call, size_t i) {
  const std::optional<StreamId> id = parse_stream_id(call[i]);
  if (!id) call.fail(kInvalidId);
  return id.value_or(StreamId());
}

StreamId lower_bound_at(Call& call, size_t i) {
  return bound_at(call, i, false);
}

StreamId upper_bound_at(Call& call, size_t i) {
  return bound_at(call, i, true);
}

void fail_subcommand(Call& call) {
  call.fail("ERR unknown subcommand or wrong number of arguments for " + quoted_name(call[1]) +
            help_advice(call.arguments));
}

void fail_no_group(Call& call) {
  call.fail("NOGROUP No such consumer group " + quoted_name(call[3]) + " for key name " +
            quoted_name(call[2]));
}

Range stream_keys_in(const Arguments& arguments) {
  for (size_t i = 1; i < arguments.size(); ++i) {
    const size_t rest = arguments.size() - i - 1;
    if (equals_word(arguments[i], "STREAMS"))
      return rest % 2 == 0 ? Range{i + 1, i + 1 + rest / 2} : Range();
    if (!equals_word(arguments[i], "NOACK")) i += equals_word(arguments[i], "GROUP") ? 2 : 1;
  }
  return {};
}

StreamReadOptions StreamReadOptions::of(Call& call) {
  StreamReadOptions options{stream_keys_in(call.arguments)};
  const bool is_of_group = call.is(0, "XREADGROUP");
  const auto need_group = [&](const std::string& option) {
    if (is_of_group) return;
    call.fail("ERR The " + option +
              " option is only supported by XREADGROUP. You called XREAD instead.");
  };
  size_t i = 1;
  for (; !call.is_option(i, "STREAMS") && !call.failed(); ++i) {
    if (call.is_option(i, "BLOCK")) {
      const int64_t ms = call.integer(++i, "ERR timeout is not an integer or out of range");
      options.timeout_ms = checked_timeout_ms(call, static_cast<long double>(ms));
    } else if (call.is_option(i, "COUNT")) {
      options.count = static_cast<uint64_t>(std::max<int64_t>(call.integer(++i), 0));
    } else if (call.is(i, "GROUP") && i + 2 < call.size()) {
      need_group("GROUP");
      options.group = i + 1;
      i += 2;
    } else if (call.is(i, "NOACK")) {
      need_group("NOACK");
      options.acknowledges = true;
    } else {
      call.fail(kSyntaxError);
    }
  }
  if (options.keys.size() == 0) {
    call.fail("ERR Unbalanced '" + lower_case(call[0]) +
              "' list of streams: for each stream key an ID or '" + (is_of_group ? ">" : "$") +
              "' must be specified.");
  }
  if (is_of_group && options.group == 0) call.fail("ERR Missing GROUP option for XREADGROUP");
  return options;
}

std::optional<Blocking> blocking_of_read(Call& call) {
  const StreamReadOptions options = StreamReadOptions::of(call);
  if (call.failed() || !options.timeout_ms) return std::nullopt;
  Blocking blocking{*options.timeout_ms, options.keys.begin, options.keys.size()};
  if (options.group == 0) return blocking;
  for (size_t i = options.keys.end; i < call.size(); ++i) {
    if (call[i] != ">") return std::nullopt;  // A read of pending entries never waits.
  }
  blocking.line = "group " + std::string(call[options.group]);
  return blocking;
}

}  // namespace torc::node::commands

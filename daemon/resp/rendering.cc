#include "daemon/resp/rendering.h"

#include <cassert>
#include <string>
#include <utility>

#include "daemon/resp/step_answer.h"

namespace torc::resp {
namespace {

template <typename T>
const T& as(const node::Reply& reply) {
  const T* value = std::get_if<T>(&reply);
  assert(value != nullptr);
  return *value;
}

void render_owner_list(const std::vector<node::OwnersReply::Owner>& owners, ReplyWriter& writer) {
  writer.array(owners.size());
  for (const node::OwnersReply::Owner& owner : owners) {
    writer.map(4);
    writer.bulk("name");
    writer.bulk(owner.name);
    writer.bulk("id");
    writer.bulk(owner.id);
    writer.bulk("client");
    writer.bulk(owner.client);
    writer.bulk("liveness");
    writer.bulk(owner.liveness);
  }
}

void render_owners(const node::OwnersReply& reply, ReplyWriter& writer) {
  const bool is_moving = !reply.next_owners.empty();
  writer.map(is_moving ? 3 : 2);
  writer.bulk("partition");
  writer.integer(reply.partition);
  writer.bulk("owners");
  render_owner_list(reply.owners, writer);
  if (!is_moving) return;
  writer.bulk("moves_to");
  render_owner_list(reply.next_owners, writer);
}

void render_value(node::RecordReply& reply, ReplyWriter& writer) {
  if (reply.found) {
    writer.bulk_from(reply.record, reply.value_offset);
  } else {
    writer.null();
  }
}

bool is_other_type(const node::RecordReply& read) {
  return read.found && read.type != node::ValueType::kString;
}

bool existed(const node::Reply& reply) {
  if (const auto* get = std::get_if<node::RecordReply>(&reply)) return get->found;
  return as<node::PutReply>(reply).existed;
}

void render_step(Rendering rendering, pb::StepOutcome& step, ReplyWriter& writer) {
  if (!step.error().empty()) return writer.error(step.error());
  if (rendering == Rendering::kKept)
    return writer.simple(step.value().empty() ? "OK" : step.value());
  writer.raw_from(*step.mutable_value());
}

// Those of one command, from `first` on. Returns how many they are.
int render_steps(Rendering rendering, pb::StepListOutcome& outcome, int first,
                 ReplyWriter& writer) {
  const bool is_pair = rendering == Rendering::kValueAndExpiry;
  if (is_pair && outcome.steps(first).error().empty()) {
    writer.array(2);
    writer.raw(outcome.steps(first++).value());
  }
  render_step(rendering, *outcome.mutable_steps(first), writer);
  return is_pair ? 2 : 1;
}

}  // namespace

void render(Rendering rendering, node::Reply& reply, ReplyWriter writer) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  if (auto* const done = std::get_if<node::StepsReply>(&reply)) {
    render_steps(rendering, done->outcome, 0, writer);
    return;
  }
  switch (rendering) {
    case Rendering::kReply: {
      const auto* const subscribed = std::get_if<node::SubscribeReply>(&reply);
      return writer.raw(subscribed != nullptr ? subscribed->text : as<node::TextReply>(reply).text);
    }
    case Rendering::kValue: {
      auto& read = std::get<node::RecordReply>(reply);
      return is_other_type(read) ? writer.error(node::kWrongType) : render_value(read, writer);
    }
    case Rendering::kValueAndExpiry: {
      auto& read = std::get<node::RecordReply>(reply);
      if (is_other_type(read)) return writer.error(node::kWrongType);
      writer.array(2);
      render_value(read, writer);
      return writer.integer(!read.found ? -2 : read.expires_at_ms == 0 ? -1 : read.expires_at_ms);
    }
    case Rendering::kOk:
      return writer.simple("OK");
    case Rendering::kKept: {
      const auto& put = as<node::PutReply>(reply);
      if (put.obstacle != nullptr) return writer.simple(put.obstacle);
      return writer.simple(put.kept_by.empty() ? "OK" : "KEPT BY " + put.kept_by);
    }
    case Rendering::kExisted:
      return writer.integer(existed(reply) ? 1 : 0);
    case Rendering::kScan:
    case Rendering::kScanOfAll:
    case Rendering::kKeys: {
      const auto& scan = as<node::ScanReply>(reply);
      if (rendering != Rendering::kKeys) {
        writer.array(2);
        writer.bulk(std::to_string(scan.cursor) + (scan.after ? ":" + *scan.after : ""));
      }
      const bool names_databases = rendering == Rendering::kScanOfAll;
      writer.array(scan.keys.size() * (names_databases ? 2 : 1));
      for (const std::string& key : scan.keys) {
        if (names_databases) writer.integer(storage::database_of(key));
        writer.bulk(storage::plain_name(key));
      }
      return;
    }
    case Rendering::kKey: {
      const std::vector<std::string>& keys = as<node::ScanReply>(reply).keys;
      return keys.empty() ? writer.null() : writer.bulk(storage::plain_name(keys.front()));
    }
    case Rendering::kNumber:
      return writer.integer(as<node::IntegerReply>(reply).value);
    case Rendering::kTime: {
      const int64_t ms = as<node::IntegerReply>(reply).value;
      writer.array(2);
      writer.bulk(std::to_string(ms / 1000));
      return writer.bulk(std::to_string(ms % 1000 * 1000));
    }
    case Rendering::kVerbatim:
      return writer.verbatim(as<node::TextReply>(reply).text);
    case Rendering::kDocument:
      return writer.bulk(as<node::TextReply>(reply).text);
    case Rendering::kOwners:
      return render_owners(as<node::OwnersReply>(reply), writer);
    case Rendering::kHotKeys:
      writer.array(as<node::HotKeysReply>(reply).keys.size());
      for (const auto& [key, per_second] : as<node::HotKeysReply>(reply).keys) {
        const node::Database database = storage::database_of(key);
        writer.array(database == 0 ? 2 : 3);
        writer.bulk(storage::plain_name(key));
        writer.integer(static_cast<int64_t>(per_second));
        if (database != 0) writer.integer(database);
      }
      return;
    case Rendering::kCausal: {
      const auto& causal = as<node::CausalReply>(reply);
      writer.array(1 + causal.values.size());
      writer.bulk(causal.context);
      for (const std::string& value : causal.values) writer.bulk(value);
      return;
    }
    default:
      assert(false && "rendered elsewhere");
  }
}

void render_call(ReadCall call, node::Reply& reply, ReplyWriter writer) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  auto& read = std::get<node::RecordReply>(reply);
  node::Key key;
  if (read.found) {
    key.state = {.value = std::move(read.record.erase(0, read.value_offset)),
                 .expires_at_ms = static_cast<uint64_t>(read.expires_at_ms),
                 .type = read.type};
  }
  node::Keyspace keyspace{.keys = {&key, 1}, .now_ms = static_cast<uint64_t>(read.now_ms)};
  const node::UnpackedWords words(call.words);
  std::string text;
  const std::string error =
      node::run_call(*call.command, words.arguments(), call.caller, keyspace, text);
  error.empty() ? writer.raw(text) : writer.error(error);
}

void render_transaction(const std::vector<QueuedAnswer>& answers, node::Reply& reply,
                        ReplyWriter writer) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  auto& done = std::get<node::StepsReply>(reply);
  if (done.outcome.is_changed()) return writer.null_array();
  if (done.outcome.steps_size() > 0 && done.outcome.steps(0).aborts())
    return writer.error(done.outcome.steps(0).error());
  writer.array(answers.size());
  int step = 0;
  for (const QueuedAnswer& answer : answers) {
    if (answer.rendering == Rendering::kText) {
      writer.raw(answer.text);
      continue;
    }
    step += render_steps(answer.rendering, done.outcome, step, writer);
  }
}

bool is_failure(const node::Reply& reply) {
  const auto* const step = std::get_if<node::StepsReply>(&reply);
  return step != nullptr ? !step->outcome.steps(0).error().empty()
                         : std::holds_alternative<node::ErrorReply>(reply);
}

void Gather::take(Rendering part, node::Reply& reply, std::string& out, Protocol protocol) {
  if (failed()) return;
  if (is_failure(reply)) {
    render(Rendering::kReply, reply, ReplyWriter(error_, protocol));
    std::string().swap(values_);
    return;
  }
  if (const auto* const step = std::get_if<node::StepsReply>(&reply))
    return take_step(part, step->outcome.steps(0).value(), out);
  switch (part) {
    case Rendering::kPartValue: {
      ++values_taken_;
      ReplyWriter writer(is_streaming() ? out : values_, protocol);
      auto& read = std::get<node::RecordReply>(reply);
      return is_other_type(read) ? writer.null() : render_value(read, writer);
    }
    case Rendering::kPartFound:
    case Rendering::kPartExisted:
      count_ += existed(reply) ? 1 : 0;
      return;
    default:
      assert(part == Rendering::kPartOk);
  }
}

void Gather::take_step(Rendering part, std::string_view answer, std::string& out) {
  const AnswerHeader header = split_header(answer);
  if (part == Rendering::kPartValue) {
    values_taken_ += header.number;
    (is_streaming() ? out : values_).append(header.rest);
  } else {
    count_ += static_cast<int64_t>(header.number);
  }
}

void Gather::stream(size_t keys, std::string& out, Protocol protocol) {
  if (failed() || is_streaming()) return;
  keys_ = keys;
  ReplyWriter(out, protocol).array(keys);
  out.append(values_);
  std::string().swap(values_);
}

void Gather::finish(Rendering end, std::string& out, Protocol protocol) {
  ReplyWriter writer(out, protocol);
  if (failed()) {
    writer.raw(error_);
  } else if (end == Rendering::kEndValues) {
    stream(values_taken_, out, protocol);
  } else if (end == Rendering::kEndCount) {
    writer.integer(count_);
  } else {
    writer.simple("OK");
  }
  *this = {};
}

}  // namespace torc::resp

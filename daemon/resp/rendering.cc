#include "daemon/resp/rendering.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>

#include "daemon/node/values/steps.h"
#include "daemon/node/values/types/helpers.h"
#include "daemon/resp/commands/expiry_rule.h"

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

void render_value(node::GetReply& reply, ReplyWriter& writer) {
  if (reply.found) {
    writer.bulk_from(reply.record, reply.value_offset);
  } else {
    writer.null();
  }
}

std::string_view part_of(std::string_view value, ByteRange range) {
  const node::commands::Range part =
      node::commands::byte_range_of(range.first, range.last, value.size());
  return value.substr(part.begin, part.size());
}

// Whether the reply is of a collection, and its command is for strings.
bool is_wrong_type(Rendering rendering, const node::Reply& reply) {
  const auto* const get = std::get_if<node::GetReply>(&reply);
  return get != nullptr && get->type != node::ValueType::kString && get->found &&
         (rendering == Rendering::kValue || rendering == Rendering::kValueAndExpiry ||
          rendering == Rendering::kRange || rendering == Rendering::kLength);
}

// What a read has found.
node::GetReply read_of(pb::StepOutcome& step, int64_t now_ms) {
  return {.found = step.existed(),
          .record = std::move(*step.mutable_value()),
          .expires_at_ms = step.expires_at_ms(),
          .now_ms = now_ms,
          .type = static_cast<node::ValueType>(step.type())};
}

int64_t expiry_of(const node::GetReply& reply, Rendering rendering) {
  if (!reply.found) return -2;
  if (reply.expires_at_ms == 0) return -1;
  const bool from_now = rendering == Rendering::kTtl || rendering == Rendering::kPttl;
  // Alive, though its time has come: a majority of its replicas did not think so yet.
  const int64_t ms =
      from_now ? std::max<int64_t>(reply.expires_at_ms - reply.now_ms, 0) : reply.expires_at_ms;
  const bool in_seconds = rendering == Rendering::kTtl || rendering == Rendering::kExpireTime;
  return in_seconds ? ms / 1000 + (ms % 1000 >= 500 ? 1 : 0) : ms;
}

bool existed(const node::Reply& reply) {
  if (const auto* get = std::get_if<node::GetReply>(&reply)) return get->found;
  if (const auto* put = std::get_if<node::PutReply>(&reply)) return put->existed;
  return as<node::AtomicReply>(reply).outcome.steps(0).existed();
}

void render_step(Rendering rendering, pb::StepOutcome& step, int64_t now_ms, ReplyWriter& writer,
                 ByteRange range = {}) {
  if (!step.error().empty()) return writer.error(step.error());
  switch (rendering) {
    case Rendering::kOk:
    case Rendering::kKept:
      return step.is_done() ? writer.simple("OK") : writer.null();
    case Rendering::kExisted:
      return writer.integer(step.existed() ? 1 : 0);
    case Rendering::kChanged:
      return writer.integer(step.is_done() ? 1 : 0);
    case Rendering::kSum:
    case Rendering::kNumber:
      return writer.integer(step.number());
    case Rendering::kFloatSum:
      return writer.bulk(step.value());
    case Rendering::kReply:
      return writer.raw(step.value());
    case Rendering::kLength:
      if (step.type() != 0) return writer.error(node::kWrongType);
      // A step that omits the value tells its length.
      return writer.integer(std::max(step.number(), static_cast<int64_t>(step.value().size())));
    case Rendering::kOneValue:
      writer.array(1);
      return step.type() != 0 ? writer.null()
                              : render_step(Rendering::kValue, step, now_ms, writer);
    default: {
      node::Reply read = read_of(step, now_ms);
      render(rendering, read, writer, range);
    }
  }
}

}  // namespace

void render(Rendering rendering, node::Reply& reply, ReplyWriter writer, ByteRange range) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  if (auto* atomic = std::get_if<node::AtomicReply>(&reply)) {
    return render_step(rendering, *atomic->outcome.mutable_steps(0), atomic->now_ms, writer, range);
  }
  if (is_wrong_type(rendering, reply)) return writer.error(node::kWrongType);
  switch (rendering) {
    case Rendering::kReply: {
      const auto* const subscribed = std::get_if<node::SubscribeReply>(&reply);
      return writer.raw(subscribed != nullptr ? subscribed->text : as<node::TextReply>(reply).text);
    }
    case Rendering::kValue:
      return render_value(std::get<node::GetReply>(reply), writer);
    case Rendering::kValueAndExpiry: {
      const int64_t expiry = expiry_of(as<node::GetReply>(reply), Rendering::kPexpireTime);
      writer.array(2);
      render_value(std::get<node::GetReply>(reply), writer);
      return writer.integer(expiry);
    }
    case Rendering::kRange: {
      const auto& get = as<node::GetReply>(reply);
      return writer.bulk(get.found ? part_of(get.value(), range) : "");
    }
    case Rendering::kLength: {
      const auto& get = as<node::GetReply>(reply);
      return writer.integer(get.found ? static_cast<int64_t>(get.value().size()) : 0);
    }
    case Rendering::kType: {
      const auto& get = as<node::GetReply>(reply);
      return writer.simple(!get.found   ? "none"
                           : get.causal ? "causal"
                                        : storage::name_of(get.type));
    }
    case Rendering::kOk:
      return writer.simple("OK");
    case Rendering::kKept: {
      const std::string& names = as<node::PutReply>(reply).kept_by;
      return writer.simple(names.empty() ? "OK" : "KEPT BY " + names);
    }
    case Rendering::kExisted:
      return writer.integer(existed(reply) ? 1 : 0);
    case Rendering::kChanged:
      return writer.integer(std::holds_alternative<node::PutReply>(reply) ? 1 : 0);
    case Rendering::kTtl:
    case Rendering::kPttl:
      if (lacks_time(as<node::GetReply>(reply))) return writer.error(node::no_time_error());
      [[fallthrough]];
    case Rendering::kExpireTime:
    case Rendering::kPexpireTime:
      return writer.integer(expiry_of(as<node::GetReply>(reply), rendering));
    case Rendering::kScan:
    case Rendering::kKeys: {
      const auto& scan = as<node::ScanReply>(reply);
      if (rendering == Rendering::kScan) {
        writer.array(2);
        writer.bulk(std::to_string(scan.cursor) + (scan.after ? ":" + *scan.after : ""));
      }
      writer.array(scan.keys.size());
      for (const std::string& key : scan.keys) writer.bulk(key);
      return;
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
        writer.array(2);
        writer.bulk(key);
        writer.integer(static_cast<int64_t>(per_second));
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

void render_call(pb::AtomicStep call, node::Reply& reply, ReplyWriter writer) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  auto* const atomic = std::get_if<node::AtomicReply>(&reply);
  node::GetReply read = atomic != nullptr ? read_of(*atomic->outcome.mutable_steps(0), 0)
                                          : std::get<node::GetReply>(std::move(reply));
  node::AtomicState state;
  if (read.found)
    state = {.value = std::move(read.record.erase(0, read.value_offset)), .type = read.type};
  pb::AtomicCommand command;
  *command.add_steps() = std::move(call);
  render_step(Rendering::kReply, *node::apply(command, state, 0).mutable_steps(0), 0, writer);
}

void render_transaction(const std::vector<QueuedAnswer>& answers, node::Reply& reply,
                        ReplyWriter writer) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) return writer.error(*error);
  auto& atomic = std::get<node::AtomicReply>(reply);
  if (atomic.outcome.is_changed()) return writer.null_array();
  writer.array(answers.size());
  int step = 0;
  for (const QueuedAnswer& answer : answers) {
    if (answer.rendering == Rendering::kText) {
      writer.raw(answer.text);
    } else {
      render_step(answer.rendering, *atomic.outcome.mutable_steps(step++), atomic.now_ms, writer,
                  answer.range);
    }
  }
}

void Gather::take(Rendering part, node::Reply& reply, std::string& out, Protocol protocol) {
  if (failed()) return;
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) {
    error_ = *error;
    std::string().swap(values_);
    return;
  }
  ++parts_;
  switch (part) {
    case Rendering::kPartValue: {
      ReplyWriter writer(is_streaming() ? out : values_, protocol);
      if (auto* const atomic = std::get_if<node::AtomicReply>(&reply))
        reply = read_of(*atomic->outcome.mutable_steps(0), 0);
      return is_wrong_type(Rendering::kValue, reply) ? writer.null()
                                                     : render(Rendering::kValue, reply, writer);
    }
    case Rendering::kPartFound:
    case Rendering::kPartExisted:
      count_ += existed(reply) ? 1 : 0;
      return;
    default:
      assert(part == Rendering::kPartOk);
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
    writer.error(*error_);
    for (size_t key = parts_ + 1; key < keys_; ++key) writer.error("ERR not read");
  } else if (end == Rendering::kEndValues) {
    stream(parts_, out, protocol);
  } else if (end == Rendering::kEndCount) {
    writer.integer(count_);
  } else {
    writer.simple("OK");
  }
  *this = {};
}

}  // namespace torc::resp

#include "tests/sim/describe.h"

#include <array>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "storage/records/causal.h"
#include "tests/sim/entries.h"

namespace torc::sim {
namespace {

std::string describe_hlc(uint64_t hlc) {
  return std::to_string((hlc >> 16) % 10'000'000) + "." + std::to_string(hlc & 0xffff);
}

std::string describe_causal(std::string_view encoded) {
  const auto causal = storage::CausalValue::parse(encoded);
  if (!causal) return " malformed";
  std::string text = " siblings";
  for (const auto& sibling : causal->siblings) text += " " + node::printable(sibling.value, 24);
  text += ", horizon " + describe_hlc(causal->horizon) + ", log";
  for (const storage::Update& update : causal->log.updates)
    text +=
        " " + node::printable(update.value.value_or("-"), 24) + "@" + describe_hlc(update.dot.hlc);
  return text;
}

std::string describe_record(std::string_view encoded) {
  const auto record = storage::RecordView::parse(encoded);
  if (!record || !record->version) return "";
  if (!record->causal.empty() && record->tombstone)
    return " " + describe_hlc(record->version.hlc) + describe_causal(record->causal);
  return " " + describe_hlc(record->version.hlc) +
         (record->tombstone ? " deleted" : " '" + node::printable(record->value, 24) + "'") +
         (record->expiry_ms != 0 ? " until " + std::to_string(record->expiry_ms % 10'000'000)
                                 : "") +
         (record->lock.empty() ? "" : " locked");
}

std::string describe_round(node::RoundId round) {
  return " | #" + std::to_string((round >> 20) % 100'000) + " ";
}

}  // namespace

std::string describe(const pb::Envelope& message) {
  constexpr std::array kVerbs{"read",        "ask",   "renew",  "release", "notice", "check",
                              "is replaced", "store", "intend", "rewrite", "weak",   "repair"};
  constexpr std::array kStatuses{"ok",    "refused",   "must read", "held",
                                 "later", "disk full", "waits",     "failed"};
  if (!message.has_batch() && !message.has_batch_reply()) return message.ShortDebugString();
  std::string text = Address::from_bytes(message.sender()).to_string() + " epoch " +
                     std::to_string(message.batch().epoch() + message.batch_reply().epoch());
  for (const auto& [head, key, record] : entries_of(message)) {
    text += describe_round(head.round) + kVerbs.at(std::to_underlying(head.verb)) + " " +
            node::printable(key, 24) +
            (record.empty() ? " " + describe_hlc(head.ballot) : describe_record(record));
  }
  for (storage::FixedReader reader(message.batch_reply().entries()); !reader.rest().empty();) {
    const auto head = reader.take<node::ReplyHead>();
    text += describe_round(head.round) + kStatuses.at(head.status) +
            describe_record(reader.take(head.kept_bytes));
  }
  return text;
}

std::string describe(const node::Request& request) {
  if (const auto* put = std::get_if<node::PutRequest>(&request)) {
    return put->tombstone ? "DEL " + put->key : "SET " + put->key + " " + put->value.substr(0, 40);
  }
  if (const auto* plan = std::get_if<node::PlanRequest>(&request)) {
    return "PLAN " + plan->steps.to_string();
  }
  if (const auto* commit = std::get_if<node::CommitRequest>(&request)) {
    return "COMMIT " + commit->plan;
  }
  if (const auto* put = std::get_if<node::CausalPutRequest>(&request)) {
    std::string words = "SETV " + put->key;
    for (const std::string& value : put->values) words += " " + value;
    return words + (put->values.empty() ? " (deletes)" : "");
  }
  if (const auto* single = std::get_if<node::StepsRequest>(&request))
    return node::printable(single->key, 40) + ": " +
           single->command.ShortDebugString().substr(0, 200);
  const auto* get = std::get_if<node::RecordRequest>(&request);
  return get != nullptr ? "GET " + get->key : "something";
}

std::string describe(const node::Reply& reply) {
  if (const auto* error = std::get_if<node::ErrorReply>(&reply)) {
    static constexpr const char* kNames[] = {"ERR",     "UNAVAILABLE", "TIMEOUT",     "DISKFULL",
                                             "TOOBIG",  "WRONGTYPE",   "PLANCHANGED", "BUSY",
                                             "LOADING", "OOM"};
    return std::string(kNames[error->code]) + " " + error->message;
  }
  if (const auto* got = std::get_if<node::RecordReply>(&reply)) {
    return got->found ? "'" + std::string(got->value().substr(0, 40)) + "'" : "absent";
  }
  if (const auto* causal = std::get_if<node::CausalReply>(&reply)) {
    std::string text;
    for (const std::string& value : causal->values) text += value + " ";
    return text;
  }
  if (const auto* done = std::get_if<node::StepsReply>(&reply))
    return done->outcome.ShortDebugString().substr(0, 200);
  if (const auto* text = std::get_if<node::TextReply>(&reply)) return text->text;
  return node::is_final(reply) ? "OK" : "to be sent again";
}

}  // namespace torc::sim

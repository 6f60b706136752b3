#include "daemon/node/values/causal_write.h"

#include <algorithm>

#include "daemon/node/base/util/text.h"
#include "daemon/node/values/causal_context.h"
#include "storage/records/causal.h"

namespace torc::node {

std::expected<std::vector<storage::Update>, ErrorReply> updates_of(const CausalPutRequest& request,
                                                                   const storage::Version& ballot,
                                                                   uint32_t number,
                                                                   bool is_logged) {
  if (!request.sent.empty()) return storage::log_of(request.sent).updates;
  auto context = decode_context(request.context, request.key);
  if (!context) {
    return std::unexpected(
        ErrorReply{ErrorReply::kError, "the context is not one that TORC.GETV gave for this key"});
  }
  std::vector<storage::Update> updates(std::max<size_t>(request.values.size(), 1));
  for (size_t i = 0; i < updates.size(); ++i) {
    updates[i].dot = storage::dot_of(ballot, number++, is_logged);
    if (i < request.values.size()) updates[i].value = request.values[i];
  }
  updates.front().context = *std::move(context);
  return updates;
}

std::expected<CausalWritten, ErrorReply> write_causal(const CausalPutRequest& request,
                                                      const std::vector<storage::Update>& updates,
                                                      storage::CausalValue& value) {
  const auto refuse = [](ErrorReply::Code code, std::string words) {
    return std::unexpected(ErrorReply{code, std::move(words)});
  };
  const size_t before = value.siblings.size();
  size_t added = 0;
  for (const storage::Update& update : updates) {
    added += update.value && !storage::covers(value.seen, update.dot);
    value.write(update.context, update.dot, update.value);
  }
  const size_t count = value.siblings.size();
  const size_t unseen = count - added;
  CausalWritten written{.has_replaced = unseen < before, .has_added = added > 0};
  if (added == 0) return written;

  const size_t factor = request.is_oversize ? kOversizeFactor : 1;
  if (count > kSiblingsMax * factor) {
    return refuse(ErrorReply::kError, "the key already has " + std::to_string(unseen) +
                                          (unseen == 1 ? " value" : " values") +
                                          " that this write has not seen, and may have " +
                                          std::to_string(kSiblingsMax * factor) +
                                          ": read them with TORC.GETV and write with its context");
  }
  size_t bytes = 0;
  for (const storage::CausalValue::Sibling& sibling : value.siblings) bytes += sibling.value.size();
  if (bytes > kSiblingBytesMax * factor) {
    return refuse(ErrorReply::kTooBig, "the values of a causal key have at most " +
                                           std::to_string(kSiblingBytesMax * factor) +
                                           " bytes together");
  }
  if (unseen > 0 && unseen < kSiblingsWarned && count >= kSiblingsWarned) {
    constexpr size_t kQuotedBytesMax = 64;
    written.warning = "the causal key '" +
                      printable(storage::plain_name(request.key), kQuotedBytesMax) + "' gets " +
                      std::to_string(count) +
                      " values: its writers do not pass on the context of a read";
  }
  return written;
}

bool can_trim(const storage::RecordView& record, uint64_t closed_by_all) {
  const storage::UpdateLog log = storage::log_of(record.causal);
  return !log.updates.empty() && log.updates.front().dot.hlc <= closed_by_all;
}

}  // namespace torc::node

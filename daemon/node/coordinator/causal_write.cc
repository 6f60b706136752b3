#include "daemon/node/coordinator/causal_write.h"

#include <algorithm>

#include "daemon/node/base/text.h"
#include "daemon/node/coordinator/causal_context.h"
#include "storage/causal.h"

namespace torc::node {

std::expected<CausalWritten, ErrorReply> write_causal(const CausalPutRequest& request,
                                                      std::string_view stored,
                                                      const storage::Version& ballot) {
  const auto refuse = [](ErrorReply::Code code, std::string words) {
    return std::unexpected(ErrorReply{code, std::move(words)});
  };
  const auto context = decode_context(request.context, request.key);
  if (!context)
    return refuse(ErrorReply::kError, "the context is not one that TORC.GETV gave for this key");
  storage::CausalValue value = *storage::CausalValue::parse(stored);
  size_t unseen = 0;
  size_t bytes = 0;
  for (const std::string& added : request.values) bytes += added.size();
  for (const storage::CausalValue::Sibling& sibling : value.siblings) {
    if (storage::covers(*context, sibling.version)) continue;
    ++unseen;
    bytes += sibling.value.size();
  }
  CausalWritten written{.has_replaced = unseen < value.siblings.size()};
  const auto next_version = [&] {
    return storage::Version{std::max(ballot.hlc, value.newest().hlc + 1), ballot.node};
  };
  if (request.values.empty()) {
    if (written.has_replaced) value.write(*context, next_version(), std::nullopt);
    written.encoded = value.encode();
    return written;
  }

  const size_t factor = request.is_oversize ? kOversizeFactor : 1;
  const size_t count = unseen + request.values.size();
  if (count > kSiblingsMax * factor) {
    return refuse(ErrorReply::kError, "the key already has " + std::to_string(unseen) +
                                          (unseen == 1 ? " value" : " values") +
                                          " that this write has not seen, and may have " +
                                          std::to_string(kSiblingsMax * factor) +
                                          ": read them with TORC.GETV and write with its context");
  }
  if (bytes > kSiblingBytesMax * factor) {
    return refuse(ErrorReply::kTooBig, "the values of a causal key have at most " +
                                           std::to_string(kSiblingBytesMax * factor) +
                                           " bytes together");
  }
  if (unseen > 0 && unseen < kSiblingsWarned && count >= kSiblingsWarned) {
    constexpr size_t kQuotedBytesMax = 64;
    written.warning = "the causal key '" + printable(request.key, kQuotedBytesMax) + "' gets " +
                      std::to_string(count) +
                      " values: its writers do not pass on the context of a read";
  }
  // The context counts for the first only: it could cover the versions of the others.
  for (const std::string& added : request.values) {
    value.write(&added == request.values.data() ? *context : storage::VersionVector(),
                next_version(), added);
  }
  written.encoded = value.encode();
  return written;
}

}  // namespace torc::node

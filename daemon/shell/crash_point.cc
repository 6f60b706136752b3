#include "daemon/shell/crash_point.h"

#include <algorithm>
#include <array>

#include "daemon/input/number.h"
#include "daemon/node/epochs/durable_state.h"

namespace torc::shell {
namespace {

// In the order in which a change of the topology takes them.
constexpr std::string_view kPrepare = "epoch-prepare";  // asks voters for a promise
constexpr std::string_view kPromise = "epoch-promise";  // has stored a promise, and gives it
constexpr std::string_view kPropose = "epoch-propose";  // asks voters to accept the record
constexpr std::string_view kAccept = "epoch-accept";    // has stored its vote, and gives it
constexpr std::string_view kStore = "epoch-store";      // knows the decided epoch, and stores it
constexpr std::string_view kTell = "epoch-tell";        // has stored it, and tells another member
constexpr std::string_view kCopyAsk = "copy-ask";       // asks an owner for a block of data
constexpr std::string_view kCopySend = "copy-send";     // sends a block
constexpr std::string_view kCopyStore = "copy-store";   // stores a block
constexpr std::string_view kCopyConfirm = "copy-confirm";  // tells voters what it has copied
constexpr std::string_view kCleanup = "cleanup";           // deletes data that has moved away
constexpr std::array kSteps = {kPrepare, kPromise,  kPropose,   kAccept,      kStore,  kTell,
                               kCopyAsk, kCopySend, kCopyStore, kCopyConfirm, kCleanup};

}  // namespace

std::expected<CrashPoint, std::string> CrashPoint::parse(std::string_view text) {
  const size_t colon = std::min(text.find(':'), text.size());
  CrashPoint point;
  point.step_ = text.substr(0, colon);
  point.left_ = colon < text.size()
                    ? input::to_number<decltype(left_)>(text.substr(colon + 1)).value_or(0)
                    : 1;
  if (std::ranges::find(kSteps, point.step_) != kSteps.end() && point.left_ > 0) {
    return point;
  }
  std::string words = "expected STEP or STEP:N, where STEP is one of";
  for (const std::string_view step : kSteps) words += " " + std::string(step);
  return std::unexpected(std::move(words));
}

std::string_view CrashPoint::step_of(const pb::Envelope& message) {
  switch (message.message_case()) {
    case pb::Envelope::kTopology:
      return kTell;
    case pb::Envelope::kCopyRequest:
      return kCopyAsk;
    case pb::Envelope::kCopyReply:
      return message.copy_reply().block().empty() ? "" : kCopySend;
    case pb::Envelope::kCopyProgress:
      return message.copy_progress().copied().find_first_not_of('\0') == std::string::npos
                 ? ""
                 : kCopyConfirm;
    case pb::Envelope::kAgreement:
      break;
    default:
      return "";
  }
  switch (message.agreement().kind()) {
    case pb::Agreement::PREPARE:
      return kPrepare;
    case pb::Agreement::PROMISED:
      return kPromise;
    case pb::Agreement::ACCEPT:
      return kPropose;
    case pb::Agreement::ACCEPTED:
      return kAccept;
    default:
      return "";
  }
}

std::string_view CrashPoint::step_of(const storage::StorageRequest& request) {
  if (const auto* store = std::get_if<storage::StoreBlock>(&request.op)) {
    return store->block.empty() ? "" : kCopyStore;
  }
  if (std::holds_alternative<storage::DropPartitions>(request.op)) return kCleanup;
  const auto* write = std::get_if<storage::WriteMeta>(&request.op);
  if (write == nullptr) return "";
  const bool has_topology = std::ranges::any_of(write->values, [](const auto& value) {
    return value.first == node::DurableState::kTopologyName;
  });
  return has_topology ? kStore : "";
}

}  // namespace torc::shell

#include "daemon/node/epochs/format_marker.h"

#include <string>
#include <utility>

namespace torc::node {

void FormatMarker::start(uint32_t format, bool has_epoch) {
  if (!has_epoch) stored_version_ = kOldestVersion;
  marked_ = format >= format_of(kNewestVersion) ? kNewestVersion : kOldestVersion;
}

// The TopologyKeeper has marked the store as it stored the epoch. Only an epoch that the previous
// release has stored, as one of its founders can, leaves anything to do here.
void FormatMarker::on_view_changed() {
  if (!runtime_.keeps(Rule::kHoldBackNew)) mark(runtime_.config.newest_version);
  if (!runtime_.keeps(Rule::kMarkBeforeUse)) return;
  const uint32_t version = cluster_.view->version();
  if (!stored_version_) stored_version_ = version;
  if (version > *stored_version_) marked_ = version;
  mark(version);
}

void FormatMarker::on_order(const pb::Envelope& message) {
  if (cluster_.named_in_topology({message.from()}) != nullptr) mark(message.mark_order().version());
}

bool FormatMarker::catch_up_with(uint32_t version) {
  if (version <= cluster_.view->version() || !runtime_.keeps(Rule::kMarkBeforeUse)) return true;
  mark(version);
  return false;
}

void FormatMarker::describe(pb::StatusReply& reply) const {
  reply.set_newest_version(runtime_.config.newest_version);
  reply.set_marked_version(marked_);
}

void FormatMarker::mark(uint32_t version) {
  if (version <= marked_ || version > runtime_.config.newest_version ||
      std::exchange(is_marking_, true)) {
    return;
  }
  const auto on_marked = [this, version](const storage::StorageResult& result) {
    is_marking_ = false;
    if (!result.status.ok()) {
      return runtime_.env.log(LogLevel::kError, "the store cannot be marked with its new format: " +
                                                    result.status.message());
    }
    marked_ = version;
    runtime_.env.log(LogLevel::kInfo, "the store has format " + std::to_string(format_of(version)) +
                                          ", which earlier releases refuse");
  };
  runtime_.submit(storage::WriteMeta{.values = {}, .format = format_of(version)}, on_marked);
}

}  // namespace torc::node

#include "daemon/node/scans/random_key.h"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/owners/request_rules.h"
#include "daemon/node/scans/scanner.h"

namespace torc::node {
namespace {

// The first key alone would favour those behind a wide gap.
constexpr uint32_t kSampleKeys = 2;
constexpr Duration kSampleTimeMax = std::chrono::milliseconds(100);

struct KeySample {
  RequestId client;
  ScanRequest next;
  uint64_t first_cursor;
  Instant began;
  Instant deadline;
  bool has_wrapped = false;
  std::set<std::string> keys{};
  std::set<std::string> locked{};  // of these
};

void extend_sample(Runtime& runtime, const std::shared_ptr<KeySample>& sample) {
  runtime.inner.ask(sample->next, {}, [&runtime, sample](Reply& reply) {
    auto* const scan = std::get_if<ScanReply>(&reply);
    std::set<std::string>& keys = sample->keys;
    if (scan == nullptr && keys.empty()) return runtime.reply(sample->client, std::move(reply));
    if (scan != nullptr) {
      keys.insert_range(scan->keys);
      keys.insert_range(scan->locked);
      sample->locked.insert_range(scan->locked);
      const bool is_round =
          sample->has_wrapped && (scan->cursor == 0 || scan->cursor >= sample->first_cursor);
      const bool is_late =
          runtime.now.at >= (keys.empty() ? sample->deadline : sample->began + kSampleTimeMax);
      if (!is_round && !is_late && keys.size() < kSampleKeys) {
        sample->has_wrapped |= scan->cursor == 0;
        sample->next.cursor = scan->cursor;
        // Most keys are those of other users or databases, and small ranges would take too long.
        if (scan->cursor != 0) sample->next.count = Scanner::kCountMax;
        return extend_sample(runtime, sample);
      }
      if (!is_round && keys.empty()) {
        return runtime.reply(
            sample->client,
            ErrorReply{ErrorReply::kError, "RANDOMKEY has found no key in time: use SCAN"});
      }
    }
    ScanReply chosen;
    if (!keys.empty()) {
      const auto place = static_cast<std::ptrdiff_t>(runtime.env.random() % keys.size());
      const std::string& key = *std::next(keys.begin(), place);
      (sample->locked.contains(key) ? chosen.locked : chosen.keys).push_back(key);
    }
    runtime.reply(sample->client, std::move(chosen));
  });
}

// A cursor in another master's partition would lead to the same few keys most of the time.
uint64_t random_cursor(uint64_t random, uint32_t partitions, const SlotMasters* masters) {
  assert(partitions > 0);
  std::vector<uint32_t> own;
  for (uint32_t partition = 0; masters != nullptr && partition < partitions; ++partition) {
    if (masters->is_own(partition)) own.push_back(partition);
  }
  if (own.empty()) return random % (uint64_t{partitions} << 32);
  return uint64_t{own[(random >> 32) % own.size()]} << 32 | static_cast<uint32_t>(random);
}

}  // namespace

void answer_random_key(Runtime& runtime, const ClusterState& cluster, RequestId client,
                       RandomKeyRequest request) {
  const uint64_t cursor = random_cursor(runtime.env.random(), cluster.view->partitions(),
                                        request.is_cluster_port ? cluster.masters.get() : nullptr);
  ScanRequest first{.cursor = cursor,
                    .count = kSampleKeys,
                    .level = request.level,
                    .visible = std::move(request.visible),
                    .database = request.database,
                    .leaves_locked = request.leaves_locked,
                    .is_cluster_port = request.is_cluster_port};
  const Instant now = runtime.now.at;
  extend_sample(runtime, std::make_shared<KeySample>(client, std::move(first), cursor, now,
                                                     now + request_timeout(*cluster.view)));
}

}  // namespace torc::node

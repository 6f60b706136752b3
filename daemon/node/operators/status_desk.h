// StatusDesk: reports how much this daemon stores, to peers and to its own polls of all members,
// and updates the gauges of NodeMetrics. Requests that arrive while storage is being asked share
// the next query. Driven by its Node.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/base/runtime/await.h"
#include "daemon/node/base/runtime/runtime.h"
#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/base/state/health_state.h"
#include "daemon/node/base/state/time_state.h"
#include "daemon/node/operators/key_counter.h"
#include "daemon/node/operators/status_replies.h"

namespace torc::node {

class StatusDesk final : public Part {
 public:
  static constexpr Duration kGaugeInterval = std::chrono::seconds(1);
  static constexpr Duration kPollTimeout = std::chrono::milliseconds(500);
  // With enough counts of keys, a poll waits for the rest as long as it has so far, and this.
  static constexpr Duration kGrace = std::chrono::milliseconds(50);
  // A report takes time for each partition, and all that wait for a late member end together. So
  // many of one kind are made at once; further requests share the next one.
  static constexpr size_t kReportsAtOnce = 2;
  static constexpr size_t kOperationsMax = 1024;  // with the requests that share one
  static constexpr size_t kQuestionsMax = 1024;   // of peers; more are ignored
  // How long members may count their keys: for a request that asks for nothing else, and for one
  // that also shows them. The next count goes on from there.
  static constexpr std::chrono::milliseconds kCountTime{4000};
  static constexpr std::chrono::milliseconds kGlanceTime{100};

  // Nullopt: no member has counted its keys in time.
  using KeysSink = std::function<void(const std::optional<storage::KeyTally>&)>;

  // `describe_moves` adds what this member copies.
  StatusDesk(Runtime& runtime, const ClusterState& cluster, const TimeState& time,
             const HealthState& health, DiskState& disk, KeyCounter& counter,
             std::function<void(pb::StatusReply&)> describe_moves)
      : runtime_(runtime),
        cluster_(cluster),
        time_(time),
        health_(health),
        disk_(disk),
        counter_(counter),
        describe_moves_(std::move(describe_moves)) {}

  // Called once, when this daemon has become a member.
  void start();
  // REQUIRES for the rest: started.
  void on_status(RequestId id) { report(kStatus, {.id = id}); }  // the JSON of `torc status --json`
  void on_size(RequestId id, const SizeRequest& request = {});   // DBSIZE
  void on_migration(RequestId id) { report(kMigration, {.id = id}); }  // of moving data, as JSON
  void on_autopilot(RequestId id);
  // The keys of the whole cluster, for INFO. `sink` is called once; at once if too many requests
  // are running.
  void count_keys(bool is_glance, bool is_cluster_port, KeysSink sink);
  // Asks all members on behalf of another part. Nullopt: too many requests are running, which the
  // client has been told.
  Task<std::optional<StatusReplies>> ask_cluster(RequestId id);
  void on_question(const pb::Envelope& message);
  void on_reply(const pb::Envelope& message);
  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;
  void on_deadline(uint64_t cookie) override;

  size_t running() const { return running_; }
  // What cannot be read here, in words; empty when nothing is known.
  const std::string& damage() const { return damage_; }
  // Whether the first was found since the last call.
  bool take_new_damage() { return std::exchange(is_damage_new_, false); }

 private:
  // A request of a peer or of a poll of this daemon.
  struct Question {
    Address peer;  // default: this daemon
    uint64_t operation = 0;
    KeyCounter::Counts counts{};  // to be told
  };

  enum Kind { kStatus, kSize, kGlance, kMigration, kOther, kKinds };
  struct Client {
    RequestId id = 0;
    KeysSink sink{};        // takes the place of the answer
    Database database = 0;  // of DBSIZE
    bool is_cluster_port = false;
  };
  struct Line {
    size_t running = 0;
    std::vector<Client> waiting{};
  };
  struct Poll {
    explicit Poll(Runtime& runtime) : timer(runtime) {}
    Timer timer;
    StatusReplies replies;
  };

  // Else the client has its error.
  bool has_room_for(RequestId id);
  void report(Kind kind, Client client);
  Task<> work_off(Kind kind);
  void end_report(Kind kind, const std::vector<Client>& clients, const StatusReplies& replies);
  // Asks every member that may live, until all have answered or the time is over.
  Task<StatusReplies> poll(Kind kind);
  void take_reply(NodeId from, const pb::StatusReply& reply);
  void take_question(Question question, const pb::StatusRequest& request);
  void ask_disk();
  void answer(const std::vector<Question>& questions);
  pb::StatusReply own_reply();

  Runtime& runtime_;
  const ClusterState& cluster_;
  const TimeState& time_;
  const HealthState& health_;
  DiskState& disk_;
  KeyCounter& counter_;
  const std::function<void(pb::StatusReply&)> describe_moves_;
  std::map<uint64_t, Poll> polls_;  // by operation
  std::array<Line, kKinds> lines_;
  size_t running_ = 0;  // requests
  uint64_t last_operation_ = 0;
  Instant started_at_{};
  std::vector<Question> asked_;    // answered by the running query
  std::vector<Question> waiting_;  // answered by the next query
  bool disk_is_asked_ = false;
  std::string damage_;  // the sentence of its symptom
  bool is_damage_new_ = false;
  TaskGroup reports_{runtime_};
};

}  // namespace torc::node

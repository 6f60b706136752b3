// hot_path SET|GET DIR: three daemons in one thread, without sockets and clocks, that serve one
// client with 16 requests in flight. Does the same work in every run, so that valgrind can count
// its instructions: those below measured(), which prints how many requests it has served.
// tests/integration/hot_path_test compares them with limits.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/base/frame.h"
#include "daemon/node/node.h"
#include "daemon/resp/session.h"
#include "storage/batch_executor.h"
#include "storage/rocks/rocks_engine.h"

namespace {

using torc::Address;
using torc::Duration;
using torc::Instant;
using torc::Now;
namespace node = torc::node;
namespace pb = torc::pb;
namespace resp = torc::resp;
namespace storage = torc::storage;

constexpr size_t kMembers = 3;
constexpr size_t kPipeline = 16;
constexpr size_t kValueBytes = 100;
constexpr size_t kKeys = 4096;

[[noreturn]] void fail(std::string_view words) {
  std::fprintf(stderr, "hot_path: %.*s\n", static_cast<int>(words.size()), words.data());
  std::exit(1);
}

constexpr uint16_t kFirstPort = 7101;
Address peer_of(size_t member) {
  return *Address::parse("127.0.0.1:" + std::to_string(kFirstPort + member));
}

// A daemon without its shell, which works in turns as EventLoop does: what one turn sends, stores
// or answers is taken up together.
class Daemon final : public node::Env, private resp::SessionEnv {
 public:
  Daemon(size_t number, const std::string& dir, Now now) : number_(number) {
    auto engine = storage::RocksEngine::open(dir);
    if (!engine) fail(engine.error().message());
    engine_ = std::move(*engine);
    executor_ = std::make_unique<storage::BatchExecutor>(*engine_);
    node::NodeConfig config;
    config.name = "n" + std::to_string(number + 1);
    config.peer = peer_of(number);
    config.client = *Address::parse("127.0.0.1:" + std::to_string(7001 + number));
    config.bootstrap = number == 0;
    if (number != 0) config.join = {peer_of(0)};
    node_ = std::make_unique<node::Node>(std::move(config), *this);
    node_->start(now);
  }

  void on_bytes(std::string_view bytes, Now now) {
    now_ = now;
    session_.on_bytes(bytes);
  }
  std::string take_output() { return std::exchange(session_.output(), {}); }

  void on_frames(size_t from, std::string_view bytes, Now now) {
    const auto error = readers_[from].feed(
        bytes, cluster_id_, [&](pb::Envelope& message) { node_->on_peer_message(message, now); });
    if (error != node::FrameError::kNone) fail(node::to_string(error));
  }
  std::string take_frames(size_t to) {
    writers_[to].finish();
    return std::exchange(frames_[to], {});
  }

  // Runs what waits for the disk, and delivers answers. False: nothing waited.
  bool turn(Now now) {
    now_ = now;
    if (node_->next_deadline() <= now.at) node_->on_time(now);
    bool worked = !answers_.empty();
    for (auto& [id, reply] : std::exchange(answers_, {})) session_.on_reply(id, std::move(reply));
    if (worked && session_.wants_bytes()) session_.resume();
    for (const auto lane : {storage::Lane::kReads, storage::Lane::kWrites, storage::Lane::kScans}) {
      auto requests = std::exchange(waiting_[static_cast<size_t>(lane)], {});
      while (!requests.empty()) {
        worked = true;
        for (auto& result : execute(lane, requests)) node_->on_storage_done(std::move(result), now);
      }
    }
    return worked;
  }
  Instant next_deadline() const { return node_->next_deadline(); }
  bool is_settled() const {
    const node::NodeMetrics metrics = node_->metrics();
    return metrics.has_its_data && metrics.members_alive == kMembers;
  }

 private:
  std::vector<storage::StorageResult> execute(storage::Lane lane,
                                              std::vector<storage::StorageRequest>& requests) {
    // A sync costs the kernel's instructions, which are not counted.
    if (lane == storage::Lane::kWrites) return executor_->execute_writes(requests, false);
    std::vector<storage::StorageResult> results;
    if (lane == storage::Lane::kReads) {
      std::erase_if(requests, [&](storage::StorageRequest& request) {
        auto cached = executor_->execute_cached(request);
        if (cached) results.push_back(*std::move(cached));
        return cached.has_value();
      });
      return results.empty() ? executor_->execute_reads(requests) : std::move(results);
    }
    for (const auto& request : std::exchange(requests, {})) {
      results.push_back(executor_->execute_scan(request));
    }
    return results;
  }

  // resp::SessionEnv
  void submit(node::RequestId id, node::Request&& request) override {
    node_->on_command(id, std::move(request), now_);
  }
  std::optional<resp::LoginResult> log_in(const std::string&, const std::string&) override {
    return std::unexpected("ERR there are no users");
  }

  // node::Env
  bool send(const Address& to, node::Channel, const pb::Envelope& message) override {
    writers_.at(to.port - kFirstPort).append(message, cluster_id_);
    return true;
  }
  void submit(storage::StorageRequest request) override {
    waiting_[static_cast<size_t>(storage::lane_of(request))].push_back(std::move(request));
  }
  void answer(node::RequestId id, node::Reply reply) override {
    answers_.emplace_back(id, std::move(reply));
  }
  uint64_t random() override {
    return random_ = random_ * 6364136223846793005 + 1442695040888963407;
  }
  void set_cluster(uint64_t id) override { cluster_id_ = id; }
  void log(node::LogLevel, std::string_view) override {}
  void stop(node::ExitCode, std::string_view reason) override { fail(reason); }

  const size_t number_;
  uint64_t random_ = number_ + 1;
  uint64_t cluster_id_ = 0;
  Now now_;
  std::unique_ptr<storage::RocksEngine> engine_;
  std::unique_ptr<storage::BatchExecutor> executor_;
  std::array<std::vector<storage::StorageRequest>, 3> waiting_;  // by lane
  std::vector<std::pair<node::RequestId, node::Reply>> answers_;
  std::array<std::string, kMembers> frames_;
  std::array<node::FrameWriter, kMembers> writers_{
      node::FrameWriter(frames_[0]), node::FrameWriter(frames_[1]), node::FrameWriter(frames_[2])};
  std::array<node::FrameReader, kMembers> readers_;
  resp::Budget budget_;
  resp::Session session_{{1, "", "", "", false}, {}, *this, budget_};
  std::unique_ptr<node::Node> node_;
};

class Cluster {
 public:
  explicit Cluster(const std::filesystem::path& dir) {
    for (size_t i = 0; i < kMembers; ++i) {
      daemons_[i] = std::make_unique<Daemon>(i, dir / std::to_string(i), now_);
    }
    for (size_t ms = 0; ms < 60'000; ++ms) {
      pass_ms();
      if (std::ranges::all_of(daemons_, [](auto& daemon) { return daemon->is_settled(); })) return;
    }
    fail("the daemons did not become a cluster");
  }

  // What the first daemon answers to these commands.
  std::string ask(std::string_view commands) {
    daemons_[0]->on_bytes(commands, now_);
    pass_ms();
    return daemons_[0]->take_output();
  }

 private:
  // Everything that is due happens, then a millisecond passes.
  void pass_ms() {
    for (bool worked = true; worked;) {
      worked = false;
      for (auto& daemon : daemons_) worked |= daemon->turn(now_);
      for (size_t from = 0; from < kMembers; ++from) {
        for (size_t to = 0; to < kMembers; ++to) {
          const std::string frames = daemons_[from]->take_frames(to);
          if (frames.empty()) continue;
          worked = true;
          daemons_[to]->on_frames(from, frames, now_);
        }
      }
    }
    now_.at += std::chrono::milliseconds(1);
    ++now_.wall_ms;
  }

  Now now_{Instant(std::chrono::seconds(1)), 1'700'000'000'000};
  std::array<std::unique_ptr<Daemon>, kMembers> daemons_;
};

// Batches of commands for all keys, in an order that is not that of the keys' names.
std::vector<std::string> batches_of(bool is_set) {
  std::vector<std::string> batches(kKeys / kPipeline);
  for (size_t i = 0; i < kKeys; ++i) {
    std::string key = std::to_string(100'000'000 + i * 7919 % kKeys * 104'729);
    std::string& batch = batches[i / kPipeline];
    batch += is_set ? "*3\r\n$3\r\nSET\r\n$9\r\n" : "*2\r\n$3\r\nGET\r\n$9\r\n";
    batch += key + "\r\n";
    if (is_set) batch += "$100\r\n" + std::string(kValueBytes, 'v') + "\r\n";
  }
  return batches;
}

void serve(Cluster& cluster, const std::vector<std::string>& batches, size_t answer_bytes) {
  for (const std::string& batch : batches) {
    const std::string answers = cluster.ask(batch);
    if (answers.size() != kPipeline * answer_bytes) fail("a request was refused: " + answers);
  }
}

// Named by the test.
[[gnu::noinline]] void measured(Cluster& cluster, const std::vector<std::string>& batches,
                                size_t answer_bytes) {
  serve(cluster, batches, answer_bytes);
  std::printf("%zu\n", batches.size() * kPipeline);
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view command = argc == 3 ? argv[1] : "";
  if (command != "SET" && command != "GET") {
    std::fputs("hot_path SET|GET DIR\n", stderr);
    return 2;
  }
  Cluster cluster(argv[2]);
  const size_t ok_bytes = std::string_view("+OK\r\n").size();
  const size_t value_bytes = std::string_view("$100\r\n\r\n").size() + kValueBytes;
  const auto sets = batches_of(true);
  // Each command once before it is measured, so that nothing is done for the first time.
  serve(cluster, sets, ok_bytes);
  if (command == "SET") {
    measured(cluster, sets, ok_bytes);
  } else {
    const auto gets = batches_of(false);
    serve(cluster, gets, value_bytes);
    measured(cluster, gets, value_bytes);
  }
  return 0;
}

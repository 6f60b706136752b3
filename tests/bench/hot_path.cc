// hot_path SET|GET|INCR|SETNX|HSET|MSET|MGET DIR: three daemons in one thread, without sockets and
// clocks, that serve one client with 16 requests in flight, or with one on 16 keys, which counts
// as 16. Does the same work in every run, so that valgrind can count its instructions: those below
// measured(), which prints how many requests it has served. tests/integration/hot_path_test
// compares them with limits.
#include <valgrind/callgrind.h>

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

#include "daemon/node/base/messages/frame.h"
#include "daemon/node/node.h"
#include "daemon/resp/session.h"
#include "storage/executor/batch_executor.h"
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
    return worked || node_->next_deadline() <= now.at;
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

std::string bulk(std::string_view word) {
  return "$" + std::to_string(word.size()) + "\r\n" + std::string(word) + "\r\n";
}

// One command for each key, in batches, and the answer to each batch.
struct Pass {
  std::vector<std::string> batches;
  std::string answers;
};

// The keys come in an order that is not that of their names.
std::string key_at(size_t i, size_t first = 100'000'000) {
  return std::to_string(first + i * 7919 % kKeys * 104'729);
}

Pass pass_of(std::string_view name, const std::vector<std::string>& arguments,
             std::string_view answer, size_t first_key = 100'000'000) {
  Pass pass{std::vector<std::string>(kKeys / kPipeline), {}};
  for (size_t i = 0; i < kKeys; ++i) {
    std::string& batch = pass.batches[i / kPipeline];
    batch += "*" + std::to_string(2 + arguments.size()) + "\r\n" + bulk(name);
    batch += bulk(key_at(i, first_key));
    for (const std::string& argument : arguments) batch += bulk(argument);
  }
  for (size_t i = 0; i < kPipeline; ++i) pass.answers += answer;
  return pass;
}

// One command for each batch of keys, each of which has these arguments.
Pass pass_of_several(std::string_view name, const std::vector<std::string>& arguments,
                     std::string answer) {
  const std::string head = "*" + std::to_string(1 + kPipeline * (1 + arguments.size())) + "\r\n";
  Pass pass{std::vector(kKeys / kPipeline, head + bulk(name)), std::move(answer)};
  for (size_t i = 0; i < kKeys; ++i) {
    std::string& batch = pass.batches[i / kPipeline];
    batch += bulk(key_at(i));
    for (const std::string& argument : arguments) batch += bulk(argument);
  }
  return pass;
}

// The last pass is measured. Its command has run before, so that nothing is done for the first
// time. Empty for an unknown mode.
std::vector<Pass> passes_of(std::string_view mode) {
  const std::string value(kValueBytes, 'v');
  const Pass set = pass_of("SET", {value}, "+OK\r\n");
  if (mode == "SET") return {set, set};
  if (mode == "GET") {
    const Pass get = pass_of("GET", {}, bulk(value));
    return {set, get, get};
  }
  if (mode == "MSET") {
    const Pass mset = pass_of_several("MSET", {value}, "+OK\r\n");
    return {mset, mset};
  }
  if (mode == "MGET") {
    const std::string values = pass_of("GET", {}, bulk(value)).answers;
    const Pass mget =
        pass_of_several("MGET", {}, "*" + std::to_string(kPipeline) + "\r\n" + values);
    return {set, mget, mget};
  }
  if (mode == "INCR") return {pass_of("INCR", {}, ":1\r\n"), pass_of("INCR", {}, ":2\r\n")};
  if (mode == "SETNX") {  // takes a lock on a new key
    const std::vector<std::string> lock{value, "NX", "PX", "30000"};
    return {pass_of("SET", lock, "+OK\r\n"), pass_of("SET", lock, "+OK\r\n", 100'000'001)};
  }
  if (mode == "HSET") {  // changes one field of ten
    std::vector<std::string> fields;
    for (size_t i = 0; i < 10; ++i) {
      fields.insert(fields.end(), {"field:" + std::to_string(i), std::string(16, 'v')});
    }
    return {pass_of("HSET", fields, ":10\r\n"),
            pass_of("HSET", {"field:5", std::string(16, 'w')}, ":0\r\n")};
  }
  return {};
}

void serve(Cluster& cluster, const Pass& pass) {
  for (const std::string& batch : pass.batches) {
    const std::string answers = cluster.ask(batch);
    if (answers != pass.answers) fail("wrong or missing answers: " + answers);
  }
}

// Named by the test.
[[gnu::noinline]] void measured(Cluster& cluster, const Pass& pass) {
  serve(cluster, pass);
  std::printf("%zu\n", pass.batches.size() * kPipeline);
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<Pass> passes = passes_of(argc == 3 ? argv[1] : "");
  if (passes.empty()) {
    std::fputs("hot_path SET|GET|INCR|SETNX|HSET|MSET|MGET DIR\n", stderr);
    return 2;
  }
  Cluster cluster(argv[2]);
  for (const Pass& pass : std::span(passes).first(passes.size() - 1)) serve(cluster, pass);
  CALLGRIND_START_INSTRUMENTATION;  // it would slow the founding of the cluster down fiftyfold
  measured(cluster, passes.back());
  return 0;
}

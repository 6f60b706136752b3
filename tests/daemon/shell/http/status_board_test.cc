#include "daemon/shell/http/status_board.h"

#include <doctest/doctest.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "daemon/resp/commands.h"
#include "daemon/shell/http/activity_json.h"
#include "daemon/shell/http/metrics_text.h"

namespace torc::shell::status_board_test {

using namespace std::chrono_literals;

TEST_CASE("status board: a loop that has left no word yet is not alive") {
  StatusBoard board([] {});
  CHECK_FALSE(board.is_alive(1h));
  CHECK(board.snapshot() == nullptr);
  board.publish({});
  CHECK(board.is_alive(1h));
  CHECK_FALSE(board.is_alive(0s));
}

TEST_CASE("status board: a question wakes the loop and gets the loop's answer") {
  std::promise<void> woken;
  StatusBoard board([&] { woken.set_value(); });
  std::thread loop([&] {
    woken.get_future().wait();
    for (const auto& question : board.take_questions()) question->set_value("{}");
  });
  const StatusBoard::Answer answer = board.ask(node::StatusRequest{}, 1h);
  loop.join();
  REQUIRE(answer);
  CHECK(*answer == "{}");
}

TEST_CASE("status board: a loop that does not answer costs its asker only the wait") {
  StatusBoard board([] {});
  const StatusBoard::Answer answer = board.ask(node::StatusRequest{}, 1ms);
  REQUIRE_FALSE(answer);
  CHECK(answer.error() == "the daemon did not answer in time");
  // The late answer is ignored.
  for (const auto& question : board.take_questions()) question->set_value("{}");
}

TEST_CASE("status board: questions that nobody takes do not pile up") {
  StatusBoard board([] {});
  for (size_t i = 0; i < StatusBoard::kQuestionsMax; ++i)
    CHECK_FALSE(board.ask(node::StatusRequest{}, 0ms));
  CHECK(board.ask(node::StatusRequest{}, 1h).error() == "too many questions wait");
  CHECK(board.take_questions().size() == StatusBoard::kQuestionsMax);
}

TEST_CASE("status board: the slowest commands come first, also if they are not the newest") {
  SharedSlowLog log({});
  StatusBoard board([] {});
  board.show(log);
  for (const uint64_t us : {5, 12, 1, 2, 3, 4, 6, 7, 8, 9, 10, 11})
    log.add({.amount = us, .words = {"GET", "\xff\n"}});
  const auto shown = nlohmann::json::parse(board.slowest_commands());
  REQUIRE(shown.size() == 10);
  CHECK(shown.front()["us"] == 12);
  CHECK(shown.back()["us"] == 3);
  CHECK(shown.front()["words"][1] == "\\xff\\x0a");
}

TEST_CASE("hot keys: a long key is cut between two characters") {
  const std::string beginning(255, 'k');
  const auto shown = nlohmann::json::parse(hot_keys_json({{{beginning + "äö", 7}}}));
  CHECK(shown[0]["key"] == beginning + "...");
}

TEST_CASE("status board: when the loop ends nobody is kept waiting and nobody is let in") {
  std::promise<void> woken;
  StatusBoard board([&] { woken.set_value(); });
  std::thread loop([&] {
    woken.get_future().wait();
    board.close();
  });
  CHECK(board.ask(node::StatusRequest{}, 1h).error() == "the daemon is stopping");
  loop.join();
  CHECK(board.ask(node::StatusRequest{}, 1h).error() == "the daemon is stopping");
}

TEST_CASE("metrics: every family is torc's own, has its help, and tells the snapshot's number") {
  MetricsSnapshot snapshot;
  snapshot.node.epoch = 7;
  snapshot.node.ready = true;
  snapshot.node.partitions = 64;
  snapshot.clients.connected = 3;
  snapshot.peers.frame_errors[static_cast<size_t>(node::FrameError::kChecksum)] = 5;
  snapshot.storage.writes.batches = 11;
  snapshot.node.members = {{"n2", membership::Liveness::kDead, 6, 0}};
  const auto* get = resp::find_command("GET");
  const size_t number = static_cast<size_t>(get - resp::commands().data()) + 1;
  snapshot.clients.by_command[number] = {.requests = 9, .errors = 1, .hits = 5, .misses = 3};
  snapshot.clients.by_command[number].latency.add(60, 8);
  snapshot.version = "1.2";
  const std::string text = metrics_text(snapshot, {.resident_bytes = 4096});
  for (const char* line :
       {"\ntorc_epoch 7\n", "\ntorc_ready 1\n", "\ntorc_clients_connected 3\n",
        "\ntorc_peer_frame_errors_total{error=\"a wrong checksum\"} 5\n",
        "\ntorc_storage_batches_total{lane=\"writes\"} 11\n", "\ntorc_member_up{member=\"n2\"} 0\n",
        "\ntorc_member_epoch{member=\"n2\"} 6\n", "\ntorc_commands_total{command=\"get\"} 9\n",
        "\ntorc_command_errors_total{command=\"get\"} 1\n",
        "\ntorc_command_hits_total{command=\"get\"} 5\n",
        "\ntorc_command_misses_total{command=\"get\"} 3\n",
        "\ntorc_command_duration_seconds_count{command=\"get\"} 8\n",
        "\ntorc_request_duration_seconds_count{kind=\"read\"} 8\n", "\ntorc_gets_total 9\n",
        "\ntorc_build_info{version=\"1.2\"} 1\n", "\nprocess_resident_memory_bytes 4096\n"}) {
    CAPTURE(line);
    CHECK(text.find(line) != std::string::npos);
  }

  size_t helps = 0, types = 0;
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = text.find('\n', begin);
    const std::string line = text.substr(begin, end - begin);
    helps += line.starts_with("# HELP ");
    types += line.starts_with("# TYPE ");
    const std::string name = line.starts_with("#") ? line.substr(sizeof "# HELP") : line;
    CHECK_MESSAGE((name.starts_with("torc_") || name.starts_with("process_")), line);
    begin = end + 1;
  }
  CHECK(helps > 30);
  CHECK(helps == types);
}

}  // namespace torc::shell::status_board_test

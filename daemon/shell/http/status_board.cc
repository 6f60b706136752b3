#include "daemon/shell/http/status_board.h"

#include <utility>

#include "daemon/resp/commands.h"

namespace torc::shell {
namespace {

// By commands, as clients count: the node's own counters lack most commands and errors.
Traffic traffic_of(const ClientStats& clients) {
  Traffic traffic;
  traffic.errors = clients.refused;
  for (const resp::CommandCount& count : clients.by_command) traffic.errors += count.errors;
  size_t number = 0;
  for (const resp::Command& command : resp::commands()) {
    const uint64_t requests = clients.by_command.at(++number).requests;
    const node::Latency& latency = clients.latencies.at(number);
    if (command.name == "EXEC") {
      traffic.write_latency.add(latency);  // its commands were counted when they were queued
    } else if (command.has_keys() && command.reads()) {
      traffic.reads += requests;
      traffic.read_latency.add(latency);
    } else if (command.has_keys()) {
      traffic.writes += requests;
      traffic.write_latency.add(latency);
    }
  }
  return traffic;
}

}  // namespace

void StatusBoard::publish(const MetricsSnapshot& snapshot) {
  auto shared = std::make_shared<const MetricsSnapshot>(snapshot);
  const std::lock_guard lock(mutex_);
  snapshot_.swap(shared);
  published_at_ = std::chrono::steady_clock::now();
  traffic_.add(published_at_, traffic_of(snapshot.clients));
}

std::string StatusBoard::traffic() const {
  const std::lock_guard lock(mutex_);
  return traffic_.to_json();
}

std::vector<StatusBoard::Question> StatusBoard::take_questions() {
  const std::lock_guard lock(mutex_);
  return std::exchange(questions_, {});
}

void StatusBoard::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  for (const Question& question : std::exchange(questions_, {})) {
    question->set_value(std::unexpected("the daemon is stopping"));
  }
}

std::shared_ptr<const MetricsSnapshot> StatusBoard::snapshot() const {
  const std::lock_guard lock(mutex_);
  return snapshot_;
}

bool StatusBoard::is_alive(std::chrono::steady_clock::duration age) const {
  const std::lock_guard lock(mutex_);
  return snapshot_ != nullptr && std::chrono::steady_clock::now() - published_at_ < age;
}

StatusBoard::Answer StatusBoard::ask_status(std::chrono::milliseconds wait) {
  auto question = std::make_shared<std::promise<Answer>>();
  std::future<Answer> answer = question->get_future();
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return std::unexpected("the daemon is stopping");
    if (questions_.size() >= kQuestionsMax) return std::unexpected("too many questions wait");
    questions_.push_back(std::move(question));
    wake_();
  }
  if (answer.wait_for(wait) != std::future_status::ready) {
    return std::unexpected("the daemon did not answer in time");
  }
  return answer.get();
}

}  // namespace torc::shell

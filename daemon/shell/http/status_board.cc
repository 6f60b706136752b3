#include "daemon/shell/http/status_board.h"

#include <ctime>
#include <utility>

#include "daemon/resp/command_counts.h"
#include "daemon/resp/commands.h"
#include "daemon/shell/http/activity_json.h"

namespace torc::shell {
namespace {

// Tools ask for TORC.STATUS until a starting daemon has one. Those refusals are no trouble of any
// program, so they are left out.
resp::ErrorCounts errors_of(const ClientStats& clients) {
  const auto status_number =
      static_cast<size_t>(resp::find_command("TORC.STATUS") - resp::commands().data()) + 1;
  resp::ErrorCounts errors;
  if (clients.refused > 0) errors["ERR"] = clients.refused;
  for (size_t number = 0; number < clients.by_command.size(); ++number) {
    for (const auto& [word, count] : clients.by_command[number].errors_by_word) {
      const bool is_refusal = word == "UNAVAILABLE" || word == "LOADING";
      if (number != status_number || !is_refusal) errors[word] += count;
    }
  }
  return errors;
}

Traffic traffic_of(const ClientStats& clients) {
  const resp::CommandTotals totals = resp::totals_of(clients.by_command);
  return {.reads = totals.reads.requests,
          .writes = totals.writes.requests,
          .errors = errors_of(clients),
          .read_latency = totals.reads.latency,
          .write_latency = totals.writes.latency};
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

std::string StatusBoard::slowest_commands() const {
  constexpr size_t kShownMax = 10;
  if (slow_log_ == nullptr) return "[]";
  return slow_commands_json(slow_log_->largest(kShownMax), std::time(nullptr));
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

StatusBoard::Answer StatusBoard::ask(node::Request request, std::chrono::milliseconds wait) {
  auto question = std::make_shared<OpenRequest>();
  question->request = std::move(request);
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

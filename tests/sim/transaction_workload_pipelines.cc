// The pipelines of a TransactionWorkload.
#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/transaction_workload.h"

namespace torc::sim {
namespace {

using Answers = std::vector<Pipelines::Answer>;

bool are_served(const Answers& answers, size_t commands) {
  const auto is_served = [](const Pipelines::Answer& answer) { return answer.words.has_value(); };
  return answers.size() == commands && std::ranges::all_of(answers, is_served);
}

int64_t number_in(const Pipelines::Answer& answer) {
  const std::string& value = answer.words->at(0);
  return value == "nil" ? 0 : std::stoll(value);
}

Pipelines::Command set_command(const std::string& key, int64_t number) {
  return {.key = key, .lines = {Words{"SET", key, std::to_string(number)}}};
}

Pipelines::Command get_command(const std::string& key) {
  return {.key = key, .lines = {Words{"GET", key}}};
}

}  // namespace

SessionShape TransactionWorkload::some_session_shape() {
  SessionShape shape;
  // Commands arrive while earlier ones run.
  if (random_.chance(200'000)) {
    shape.piece_bytes = static_cast<size_t>(random_.range(20, 150));
    shape.piece_gap = Duration(random_.range(0, 2000));
  }
  // Or they wait for room in the pipeline.
  if (random_.chance(100'000)) shape.limits.pipeline_max = static_cast<size_t>(random_.range(1, 3));
  // Replies count as large.
  if (random_.chance(300'000)) shape.limits.first_answer_bytes = random_.coin() ? 20 : 200;
  return shape;
}

void TransactionWorkload::send_pipeline(size_t i, std::vector<Pipelines::Command> commands,
                                        Pipelines::Then then) {
  ++running_;
  pipelines_.send(i, std::move(commands), some_session_shape(),
                  [this, then = std::move(then)](const Answers& answers) {
                    --running_;
                    for (const Pipelines::Answer& answer : answers)
                      ++(answer.words ? figures_.done : figures_.refused);
                    if (then) then(answers);
                    if (!is_stopped_) think();
                  });
}

// A second key makes it a transaction. A script names another list than the one that it uses.
Pipelines::Command TransactionWorkload::list_command(const AppendHistory::Step& step,
                                                     bool is_transaction) {
  const std::string spare = "spare" + std::to_string(random_.below(4));
  std::vector<Words> lines{step.words()};
  if (random_.chance(150'000)) {
    Words script{step.appended.empty() && random_.coin() ? "EVAL_RO" : "EVAL", kCallScript,
                 is_transaction ? "2" : "1", some_list()};
    if (is_transaction) script.push_back(spare);
    script.append_range(step.words());
    lines = {script};
  } else if (is_transaction) {
    // The empty range adds no word to the reply.
    lines = {Words{"MULTI"}, step.words(), Words{"LRANGE", spare, "1", "0"}, Words{"EXEC"}};
  }
  return {.key = step.key, .lines = std::move(lines), .step = step};
}

void TransactionWorkload::append_in_pipeline(size_t i) {
  std::vector<Pipelines::Command> commands;
  const uint32_t appends_ppm = random_.chance(400'000) ? 0 : 600'000;
  constexpr std::array<uint32_t, 6> kTransactionsPpm = {0, 0, 0, 500'000, 1'000'000, 1'000'000};
  const uint32_t transactions_ppm = kTransactionsPpm.at(random_.below(kTransactionsPpm.size()));
  for (uint64_t count = 2 + random_.below(4); count > 0; --count) {
    const AppendHistory::Step step{
        .key = some_list(),
        .appended = random_.chance(appends_ppm) ? std::to_string(++appends_) : ""};
    commands.push_back(list_command(step, random_.chance(transactions_ppm)));
  }
  send_pipeline(i, std::move(commands), {});
}

// One writer at a time counts up "job" and then "ready", by blind writes.
void TransactionWorkload::set_flag(size_t i) {
  is_flag_busy_ = true;
  const int64_t number = ++last_flag_;
  std::vector commands{set_command("job", number), set_command("ready", number)};
  // The session makes one request of both, which must be the later one.
  if (random_.chance(200'000)) commands.insert(commands.begin(), set_command("job", number - 1));
  const size_t count = commands.size();
  send_pipeline(i, std::move(commands), [this, number, count](const Answers& answers) {
    is_flag_busy_ = false;
    if (are_served(answers, count)) flags_set_.insert(number);
  });
}

void TransactionWorkload::read_flag(size_t i) {
  // The session makes one request of two reads in a row, too.
  std::vector commands(random_.chance(200'000) ? 2 : 1, get_command("ready"));
  commands.push_back(get_command("job"));
  const size_t count = commands.size();
  send_pipeline(i, std::move(commands), [this, count](const Answers& answers) {
    if (!are_served(answers, count)) return;
    const int64_t ready = number_in(answers[count - 2]);
    if (number_in(answers.back()) < ready) flags_without_job_.insert(ready);
  });
}

}  // namespace torc::sim

#include "tests/sim/pipelines.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/values/reply.h"

namespace torc::sim {

void PipelineFigures::add(const PipelineFigures& other) {
  checked += other.checked;
  sessions.returned += other.sessions.returned;
  sessions.large += other.sessions.large;
  sessions.died += other.sessions.died;
}

std::string PipelineFigures::to_string() const {
  using std::to_string;
  return "pipelines: " + to_string(checked) + " checked for their order, " +
         to_string(sessions.died) + " died; sent again: " + to_string(sessions.returned) +
         " returned requests, " + to_string(sessions.large) + " large ones";
}

void Pipelines::send(size_t i, std::vector<Command> commands, const SessionShape& shape,
                     Then then) {
  const auto sent = std::make_shared<Sent>(std::move(commands));
  SimSession::Client client;
  node::ReplyWriter writer(client.bytes, node::Protocol::kResp2);
  for (const Command& command : sent->commands) {
    sent->ids.push_back(command.step ? history_.begin({*command.step}) : 0);
    for (const Words& line : command.lines) {
      writer.array(line.size());
      for (const std::string& word : line) writer.bulk(word);
    }
  }
  sent->comes_at_once = client.bytes.size() <= shape.piece_bytes;
  client.on_reply = [this, sent](std::string_view reply) { on_reply(*sent, reply); };
  client.on_end = [this, sent, then = std::move(then)](bool has_died) {
    // The daemon has closed the connection, and says that the rest does not happen either.
    while (sent->is_turned_away && sent->answers.size() < sent->commands.size()) refuse_next(*sent);
    if (!has_died && sent->answers.size() < sent->commands.size()) fail("a reply is missing");
    const auto is_served = [](const Answer& answer) { return answer.words.has_value(); };
    if (std::ranges::count_if(sent->answers, is_served) >= 2) ++figures_.checked;
    then(sent->answers);
  };
  std::make_shared<SimSession>(SimSession::World{cluster_, figures_.sessions}, i,
                               ++last_connection_, shape, std::move(client))
      ->start();
}

void Pipelines::on_reply(Sent& sent, std::string_view reply) {
  const size_t place = sent.answers.size();
  if (place == sent.commands.size()) return fail("a reply has no command");
  const Command& command = sent.commands[place];
  const auto fail_for_reply = [&] {
    fail("a command on " + command.key + " is answered by " + node::printable(reply, 200));
  };
  if (++sent.lines_answered < command.lines.size()) {
    if (reply != (sent.lines_answered == 1 ? "+OK\r\n" : "+QUEUED\r\n")) fail_for_reply();
    return;
  }
  sent.lines_answered = 0;
  const bool is_loading = reply.starts_with("-LOADING");
  // A library would send it all again.
  if (sent.is_turned_away ? !is_loading : is_loading && sent.comes_at_once && place > 0)
    return fail_for_reply();
  sent.is_turned_away = is_loading;
  if (is_loading || reply.starts_with("-UNAVAILABLE")) return refuse_next(sent);
  Answer& answer = sent.answers.emplace_back();
  if (reply.starts_with("-TIMEOUT")) return;
  if (reply.starts_with('-') || reply.contains("\n-")) return fail_for_reply();
  answer.words = words_in(reply);
  if (command.step) enter_into_history(sent);
}

void Pipelines::refuse_next(Sent& sent) {
  const size_t place = sent.answers.size();
  if (sent.commands[place].step) history_.refuse(sent.ids[place]);
  sent.answers.emplace_back();
}

void Pipelines::enter_into_history(const Sent& sent) {
  const size_t place = sent.answers.size() - 1;
  AppendHistory::Step step = *sent.commands[place].step;
  if (step.appended.empty()) step.read = *sent.answers[place].words;
  history_.end(sent.ids[place], {step});
  for (size_t earlier = 0; earlier < place; ++earlier) {
    const Answer& answer = sent.answers[earlier];
    if (sent.commands[earlier].step && answer.words)
      history_.order(sent.ids[earlier], sent.ids[place]);
  }
}

}  // namespace torc::sim

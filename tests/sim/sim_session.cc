#include "tests/sim/sim_session.h"

#include <cassert>
#include <utility>

namespace torc::sim {
namespace {

// REQUIRES: `output` begins with a whole reply in RESP2.
size_t size_of_first_reply(std::string_view output) {
  size_t size = 0;
  for (int64_t open = 1; open > 0; --open) {
    const size_t line_end = output.find("\r\n", size);
    assert(line_end != std::string_view::npos);
    const char mark = output[size];
    const std::string rest(output.substr(size + 1, line_end - size - 1));
    size = line_end + 2;
    if (mark == '*' && rest != "-1") open += std::stoll(rest);
    if (mark == '$' && rest != "-1") size += std::stoul(rest) + 2;
  }
  return size;
}

}  // namespace

SimSession::SimSession(World world, size_t node, uint32_t id, const SessionShape& shape,
                       Client client)
    : world_(world),
      node_(node),
      life_(world.cluster.node(node).life()),
      shape_(shape),
      client_(std::move(client)),
      session_({.id = id, .remote = {}, .local = {}, .version = {}}, shape.limits, *this, budget_) {
}

void SimSession::send_piece_after(Duration delay) {
  turn_after(delay, [this] {
    const auto piece = std::string_view(client_.bytes).substr(sent_bytes_, shape_.piece_bytes);
    sent_bytes_ += piece.size();
    session_.on_bytes(piece);
    if (sent_bytes_ < client_.bytes.size()) send_piece_after(shape_.piece_gap);
  });
}

void SimSession::submit(node::RequestId id, node::Request&& request) {
  const auto sink = [this, self = shared_from_this(), id](const node::Reply* reply) {
    if (reply == nullptr) return turn_after({}, {});
    world_.figures.returned += std::holds_alternative<node::ReturnedReply>(*reply) ? 1 : 0;
    world_.figures.large += std::holds_alternative<node::LargeReply>(*reply) ? 1 : 0;
    turn_after({}, [this, id, kept = *reply] mutable { session_.on_reply(id, std::move(kept)); });
  };
  world_.cluster.submit(node_, std::move(request), sink, node::connection_of(id));
}

std::optional<resp::LoginResult> SimSession::log_in(const std::string& /*user*/,
                                                    const std::string& /*password*/) {
  return std::unexpected("ERR a simulated daemon has no users");
}

void SimSession::turn_after(Duration delay, std::function<void()> input) {
  world_.cluster.queue().after(delay, [this, self = shared_from_this(), input = std::move(input)] {
    if (has_ended_) return;
    const SimNode& daemon = world_.cluster.node(node_);
    if (daemon.life() != life_ || !daemon.takes_commands()) return end(true);
    input();
    do {
      pass_output_on();
      budget_.grant();
      if (session_.wants_bytes()) session_.resume();
    } while (!session_.output().empty() || session_.is_behind());
    if (sent_bytes_ == client_.bytes.size() && !session_.is_busy()) end(false);
  });
}

void SimSession::pass_output_on() {
  if (session_.output().empty()) return;
  const std::string output = std::exchange(session_.output(), {});
  for (std::string_view rest = output; !rest.empty();) {
    const size_t size = size_of_first_reply(rest);
    client_.on_reply(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  session_.on_output_taken();
}

void SimSession::end(bool has_died) {
  has_ended_ = true;
  world_.figures.died += has_died ? 1 : 0;
  client_.on_end(has_died);
}

}  // namespace torc::sim

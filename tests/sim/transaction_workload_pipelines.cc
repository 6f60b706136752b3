// The pipelines of a TransactionWorkload, which it sends as a session does.
#include <utility>

#include "tests/sim/transaction_workload.h"

namespace torc::sim {
namespace {

int64_t number_in(const node::Reply& reply) {
  const auto& read = std::get<node::GetReply>(reply);
  return read.found ? std::stoll(std::string(read.value())) : 0;
}

void make_room(node::Request& request, size_t bytes) {
  if (auto* const get = std::get_if<node::GetRequest>(&request)) get->bytes_max = bytes;
  if (auto* const command = node::command_of(request)) command->set_returned_bytes_max(bytes);
}

}  // namespace

struct TransactionWorkload::Pipeline {
  size_t node;
  uint64_t lives;
  std::vector<node::Request> requests;
  PipelineThen then;
  std::vector<std::optional<node::Reply>> replies{};  // none: the node has died
  std::vector<size_t> open{};
  size_t awaited = 0;
  bool has_died = false;
};

uint64_t TransactionWorkload::lives() const {
  uint64_t sum = 0;
  for (size_t i = 0; i < cluster_.size(); ++i) sum += cluster_.node(i).life();
  return sum;
}

void TransactionWorkload::send_pipeline(size_t i, std::vector<node::Request> requests,
                                        PipelineThen then) {
  ++running_;
  const auto pipeline =
      std::make_shared<Pipeline>(i, lives(), std::move(requests), std::move(then));
  pipeline->replies.resize(pipeline->requests.size());
  for (size_t place = 0; place < pipeline->requests.size(); ++place) {
    pipeline->open.push_back(place);
    if (auto* const get = std::get_if<node::GetRequest>(&pipeline->requests[place]))
      get->bytes_max = 200;
  }
  send_open(pipeline);
}

void TransactionWorkload::send_open(const std::shared_ptr<Pipeline>& pipeline) {
  if (pipeline->open.empty() || pipeline->has_died) {
    --running_;
    // An owner that restarts forgets its holds.
    pipeline->then(pipeline->replies, lives() == pipeline->lives);
    if (!is_stopped_) think();
    return;
  }
  std::vector<size_t> places = std::exchange(pipeline->open, {});
  std::ranges::sort(places);
  pipeline->awaited = places.size();
  const uint32_t connection = ++last_connection_;
  for (const size_t place : places) {
    node::Request request = pipeline->requests[place];
    node::chain_of(request)->has_next = place != places.back();
    const auto on_reply = [this, pipeline, place](const node::Reply* reply) {
      pipeline->has_died |= reply == nullptr;
      if (const auto* const large = std::get_if<node::LargeReply>(reply))
        make_room(pipeline->requests[place], 2 * large->bytes);
      if (reply != nullptr && !node::is_final(*reply)) {
        pipeline->open.push_back(place);
      } else if (reply != nullptr) {
        ++(std::holds_alternative<node::ErrorReply>(*reply) ? figures_.refused : figures_.done);
        pipeline->replies[place] = *reply;
      }
      if (--pipeline->awaited == 0)
        cluster_.queue().after({}, [this, pipeline] { send_open(pipeline); });
    };
    cluster_.submit(pipeline->node, std::move(request), on_reply, connection);
  }
}

void TransactionWorkload::append_in_pipeline(size_t i) {
  std::vector<AppendHistory::Step> asked;
  std::vector<size_t> ids;
  std::vector<node::Request> requests;
  const uint32_t appends_ppm = random_.chance(400'000) ? 0 : 600'000;
  const bool of_transactions = random_.chance(400'000);
  for (uint64_t count = 2 + random_.below(4); count > 0; --count) {
    const std::string key = some_list();
    const auto& step = asked.emplace_back(
        key, random_.chance(appends_ppm) ? std::to_string(++appends_) : std::string());
    ids.push_back(history_.begin({step}));
    Words keys;
    const pb::AtomicStep command = list_step(step, keys);
    if (keys.empty()) keys.push_back(some_list());
    if (of_transactions) keys.push_back("spare" + std::to_string(random_.below(4)));
    requests.push_back(request_on(keys, {command}));
    if (of_transactions && random_.chance(300'000))
      node::command_of(requests.back())->set_returned_bytes_max(20);
  }
  send_pipeline(i, std::move(requests), [this, asked, ids](const Replies& replies, bool has_order) {
    std::optional<size_t> before;
    for (size_t place = 0; place < ids.size(); ++place) {
      if (!replies[place]) continue;
      if (const auto* const error = std::get_if<node::ErrorReply>(&*replies[place])) {
        if (error->code == node::ErrorReply::kUnavailable) history_.refuse(ids[place]);
        continue;
      }
      AppendHistory::Step step = asked[place];
      if (step.appended.empty()) step.read = list_in(*replies[place], 0);
      history_.end(ids[place], {step});
      if (before && has_order) history_.order(*before, ids[place]);
      before = ids[place];
    }
  });
}

// One writer at a time counts up "job" and then "ready", by blind writes.
void TransactionWorkload::use_flag(size_t i) {
  const auto all_served = [](const Replies& replies) {
    return std::ranges::all_of(replies, [](const auto& reply) {
      return reply && !std::holds_alternative<node::ErrorReply>(*reply);
    });
  };
  if (!is_flag_busy_ && random_.coin()) {
    is_flag_busy_ = true;
    const int64_t number = ++last_flag_;
    const std::string value = std::to_string(number);
    return send_pipeline(i, {put_request("job", value), put_request("ready", value)},
                         [=, this](const Replies& replies, bool has_order) {
                           is_flag_busy_ = false;
                           if (has_order && all_served(replies)) flags_set_.insert(number);
                         });
  }
  send_pipeline(i, {get_request("ready"), get_request("job")},
                [=, this](const Replies& replies, bool) {
                  if (all_served(replies) && number_in(*replies[1]) < number_in(*replies[0]))
                    flags_without_job_.insert(number_in(*replies[0]));
                });
}

}  // namespace torc::sim

#include "daemon/ctl/write_pool.h"

#include <tuple>
#include <utility>

namespace torc::ctl {

Outcome WritePool::start(Job job) {
  while (idle_.empty()) {
    if (running_.size() < connections_max_) {
      if (auto opened = client_.connect_beside()) {
        idle_.push_back(std::make_unique<Client>(*std::move(opened)));
      } else {
        connections_max_ = running_.size();
      }
    } else if (running_.empty()) {
      return job(client_)();
    } else if (Outcome ended = end_oldest(); !ended) {
      std::ignore = close();
      return ended;
    }
  }
  Running& next = running_.emplace_back(std::move(idle_.back()));
  idle_.pop_back();
  next.address = next.client->endpoint().to_string();
  next.ending = std::async(std::launch::async, std::move(job), std::ref(*next.client));
  return {};
}

Outcome WritePool::end_oldest() {
  Running oldest = std::move(running_.front());
  running_.pop_front();
  Ending ending = oldest.ending.get();
  if (oldest.client->endpoint().to_string() == oldest.address) {
    idle_.push_back(std::move(oldest.client));
  } else {
    client_ = std::move(*oldest.client);
  }
  return ending();
}

Outcome WritePool::finish() {
  Outcome outcome;
  while (!running_.empty()) {
    if (Outcome ended = end_oldest(); outcome) outcome = std::move(ended);
  }
  if (!outcome) idle_.clear();  // one may be broken
  return outcome;
}

Outcome WritePool::close() {
  Outcome outcome = finish();
  idle_.clear();
  connections_max_ = connections_wanted_;
  return outcome;
}

}  // namespace torc::ctl

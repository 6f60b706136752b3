#include "daemon/shell/clients/login_queue.h"

#include <algorithm>

namespace torc::shell {

LoginQueue::Desk::Desk(LoginQueue& queue, uv_loop_t* loop, std::shared_ptr<Accounts> accounts,
                       std::function<void(uint32_t, resp::UserPtr)> on_done)
    : queue_(queue),
      accounts_(std::move(accounts)),
      on_done_(std::move(on_done)),
      wake_(loop, [this] { deliver(); }) {
  const std::lock_guard lock(queue_.mutex_);
  if (queue_.thread_.joinable()) return;
  queue_.thread_ = std::jthread([&queue](const std::stop_token& stop) { queue.run(stop); });
}

LoginQueue::Desk::~Desk() {
  const std::lock_guard lock(queue_.mutex_);
  std::erase_if(queue_.waiting_, [this](const Login& login) { return login.desk == this; });
  if (queue_.served_ == this) queue_.served_ = nullptr;
}

bool LoginQueue::Desk::add(uint32_t client, std::string host, std::string user,
                           std::string password) {
  const std::lock_guard lock(queue_.mutex_);
  std::deque<Login>& waiting = queue_.waiting_;
  const auto of_host = std::ranges::count(waiting, host, &Login::host);
  if (waiting.size() >= kLoginsMax || std::cmp_greater_equal(of_host, kLoginsOfHostMax)) {
    return false;
  }
  waiting.push_back({this, client, std::move(host), std::move(user), std::move(password)});
  queue_.added_.notify_one();
  return true;
}

bool LoginQueue::Desk::hang_up(uint32_t client) {
  const std::lock_guard lock(queue_.mutex_);
  const auto own = std::ranges::find_if(queue_.waiting_, [&](const Login& login) {
    return login.desk == this && login.client == client;
  });
  if (own == queue_.waiting_.end() || own->has_hung_up) return true;
  const auto others = std::ranges::count_if(queue_.waiting_, [&](const Login& login) {
    return login.has_hung_up && login.host == own->host;
  });
  return own->has_hung_up = std::cmp_less(others, kHungUpOfHostMax);
}

void LoginQueue::Desk::drop(uint32_t client) {
  const std::lock_guard lock(queue_.mutex_);
  std::erase_if(queue_.waiting_,
                [&](const Login& login) { return login.desk == this && login.client == client; });
}

void LoginQueue::Desk::deliver() {
  std::unique_lock lock(queue_.mutex_);
  auto done = std::exchange(done_, {});
  lock.unlock();
  for (auto& [client, user] : done) on_done_(client, std::move(user));
}

LoginQueue::Login LoginQueue::take_next() {
  const auto next = std::ranges::min_element(
      waiting_, {}, [this](const Login& login) { return turns_[login.host]; });
  Login login = std::move(*next);
  waiting_.erase(next);
  turns_[login.host] = ++last_turn_;
  std::erase_if(turns_, [this](const auto& turn) { return last_turn_ - turn.second > kLoginsMax; });
  return login;
}

void LoginQueue::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (added_.wait(lock, stop, [this] { return !waiting_.empty(); })) {
    const Login login = take_next();
    served_ = login.desk;
    const std::shared_ptr<Accounts> accounts = served_->accounts_;
    lock.unlock();
    resp::UserPtr user = accounts->check(login.user, login.password, login.host);
    lock.lock();
    if (served_ == nullptr) continue;
    served_->done_.emplace_back(login.client, std::move(user));
    served_->wake_.notify();
  }
}

}  // namespace torc::shell

#include "daemon/shell/login_queue.h"

#include <algorithm>
#include <utility>

namespace torc::shell {

struct LoginQueue::Login {
  uv_work_t work{};
  LoginQueue* queue = nullptr;  // null once that is gone
  std::shared_ptr<Accounts> accounts;
  uint32_t client = 0;
  std::string host;
  std::string user;
  std::string password;
  resp::UserPtr result;
};

LoginQueue::LoginQueue(uv_loop_t* loop, std::shared_ptr<Accounts> accounts,
                       std::function<void(uint32_t, resp::UserPtr)> on_done)
    : loop_(loop), accounts_(std::move(accounts)), on_done_(std::move(on_done)) {}

LoginQueue::~LoginQueue() {
  if (running_ != nullptr) running_->queue = nullptr;
}

bool LoginQueue::add(uint32_t client, std::string host, std::string user, std::string password) {
  const auto of_host =
      std::ranges::count(waiting_, host, [](const auto& one) { return one->host; });
  if (waiting_.size() >= kLoginsMax || std::cmp_greater_equal(of_host, kLoginsOfHostMax)) {
    return false;
  }
  auto login = std::make_unique<Login>();
  login->queue = this;
  login->accounts = accounts_;
  login->client = client;
  login->host = std::move(host);
  login->user = std::move(user);
  login->password = std::move(password);
  waiting_.push_back(std::move(login));
  if (running_ == nullptr) start_next();
  return true;
}

void LoginQueue::drop(uint32_t client) {
  std::erase_if(waiting_, [client](const auto& login) { return login->client == client; });
}

void LoginQueue::start_next() {
  if (waiting_.empty()) return;
  // The host that was served longest ago; of one host the first.
  const auto next = std::ranges::min_element(
      waiting_, {}, [this](const auto& login) { return turns_[login->host]; });
  running_ = next->release();
  waiting_.erase(next);
  turns_[running_->host] = ++last_turn_;
  std::erase_if(turns_, [this](const auto& turn) { return last_turn_ - turn.second > kLoginsMax; });
  running_->work.data = running_;
  const auto check = [](uv_work_t* work) {
    auto* login = static_cast<Login*>(work->data);
    login->result = login->accounts->check(login->user, login->password, login->host);
  };
  uv_queue_work(loop_, &running_->work, check, [](uv_work_t* work, int) {
    const std::unique_ptr<Login> done(static_cast<Login*>(work->data));
    LoginQueue* queue = done->queue;
    if (queue == nullptr) return;
    queue->running_ = nullptr;
    queue->start_next();
    queue->on_done_(done->client, std::move(done->result));
  });
}

}  // namespace torc::shell

// Window: goes through many items, with a limited number under way, so that a large transaction
// takes neither all memory nor the whole turn.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

namespace torc::node {

class Window {
 public:
  static constexpr size_t kSize = 1024;

  // `begin` is called for each index below `count`. If it returns true, done() follows later.
  void start(size_t count, std::function<bool(size_t)> begin, std::function<void()> then) {
    next_ = 0;
    count_ = count;
    begin_ = std::move(begin);
    then_ = std::move(then);
    fill();
  }
  void done() {
    --running_;
    fill();
  }

 private:
  // `then` may end this object.
  void fill() {
    while (running_ < kSize && next_ < count_) running_ += begin_(next_++) ? 1 : 0;
    if (running_ == 0) std::exchange(then_, {})();
  }

  size_t next_ = 0;
  size_t count_ = 0;
  size_t running_ = 0;
  std::function<bool(size_t)> begin_;
  std::function<void()> then_;
};

}  // namespace torc::node

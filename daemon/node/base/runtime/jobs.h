// Jobs: runs work of more than some milliseconds on another thread, as storage requests are. Part
// of the Runtime.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "daemon/node/base/runtime/part.h"

namespace torc::node {

class Runtime;

class Jobs final : public Part {
 public:
  using Id = uint64_t;

  explicit Jobs(Runtime& runtime) : runtime_(runtime) {}

  // `job` must own all that it touches. `then` follows on this thread, and is told whether the job
  // has run: the queue may be full. Scripts have a thread of their own.
  Id run(bool has_script, std::function<void()> job, std::function<void(bool has_run)> then);
  // `then` is not called, nor the job if it has not begun. Harmless after the end.
  void cancel(Id id);

  void on_storage_done(uint64_t cookie, storage::StorageResult& result) override;

 private:
  struct Waiting {
    std::shared_ptr<std::atomic<bool>> is_wanted;
    std::function<void(bool)> then;
  };

  Runtime& runtime_;
  std::map<Id, Waiting> waiting_;
  Id last_id_ = 0;
};

}  // namespace torc::node

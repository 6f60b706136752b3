#include "daemon/node/base/runtime/jobs.h"

#include <utility>

#include "daemon/node/base/runtime/runtime.h"

namespace torc::node {

Jobs::Id Jobs::run(bool has_script, std::function<void()> job, std::function<void(bool)> then) {
  const auto is_wanted = std::make_shared<std::atomic<bool>>(true);
  waiting_.emplace(++last_id_, Waiting{is_wanted, std::move(then)});
  const auto unless_cancelled = [is_wanted, job = std::move(job)] {
    if (*is_wanted) job();
  };
  runtime_.submit(*this, last_id_, storage::RunJob{unless_cancelled, has_script});
  return last_id_;
}

void Jobs::cancel(Id id) {
  if (const auto cancelled = waiting_.extract(id)) *cancelled.mapped().is_wanted = false;
}

void Jobs::on_storage_done(uint64_t cookie, storage::StorageResult& result) {
  if (const auto done = waiting_.extract(cookie)) done.mapped().then(result.status.ok());
}

}  // namespace torc::node

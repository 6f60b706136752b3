#include "daemon/node/base/runtime/deadlines.h"

namespace torc::node {

Deadlines::Handle Deadlines::set(Instant at, Part& part, uint64_t cookie) {
  const Handle handle = positions_.insert(heap_.size());
  heap_.push_back({at, ++sequence_, handle, &part, cookie});
  sift_up(heap_.size() - 1);
  return handle;
}

void Deadlines::cancel(Handle handle) {
  if (const size_t* position = positions_.find(handle)) remove(*position);
}

Instant Deadlines::next() const {
  return heap_.empty() ? kNever : heap_.front().at;
}

bool Deadlines::pop(Instant now, Due& due) {
  if (heap_.empty() || heap_.front().at > now) return false;
  const Entry& first = heap_.front();
  due = {first.handle, first.part, first.cookie};
  remove(0);
  return true;
}

void Deadlines::put(size_t position, const Entry& entry) {
  heap_[position] = entry;
  *positions_.find(entry.handle) = position;
}

void Deadlines::sift_up(size_t position) {
  const Entry entry = heap_[position];
  while (position > 0) {
    const size_t parent = (position - 1) / 2;
    if (!entry.before(heap_[parent])) break;
    put(position, heap_[parent]);
    position = parent;
  }
  put(position, entry);
}

void Deadlines::sift_down(size_t position) {
  const Entry entry = heap_[position];
  for (;;) {
    size_t child = 2 * position + 1;
    if (child >= heap_.size()) break;
    if (child + 1 < heap_.size() && heap_[child + 1].before(heap_[child])) ++child;
    if (!heap_[child].before(entry)) break;
    put(position, heap_[child]);
    position = child;
  }
  put(position, entry);
}

// The last entry fills the gap, and may have to move up or down from there.
void Deadlines::remove(size_t position) {
  positions_.erase(heap_[position].handle);
  const Entry last = heap_.back();
  heap_.pop_back();
  if (position == heap_.size()) return;
  put(position, last);
  sift_up(position);
  sift_down(*positions_.find(last.handle));
}

}  // namespace torc::node

#include "daemon/node/values/call.h"

#include <algorithm>
#include <utility>

#include "daemon/node/values/aborts.h"
#include "daemon/node/values/other_keys.h"
#include "storage/tree/ordered_map.h"
#include "storage/types/tree_layout.h"

namespace torc::node {

size_t root_bytes_of(const KeyState& state) {
  if (!state.value) return 0;
  return state.value->size() + (state.layers != nullptr ? state.layers->total_bytes : 0);
}

void Call::fail(std::string_view error) {
  if (error_.empty()) error_ = error;
}

void Call::fail_arity() {
  fail("ERR wrong number of arguments for '" + lower_case(arguments[0]) + "' command");
}

void Call::refuse(std::string_view error) {
  if (!failed()) lacks_pages_ = false;
  fail(error);
}

std::string Call::take_error() {
  if (!lacks_pages_) return std::move(error_);
  keyspace.lacks_pages = true;
  out_.clear();
  return "UNAVAILABLE a part of the collection is not at hand";
}

bool Call::spend(uint64_t work) {
  keyspace.work += work;
  if (keyspace.is_hurried && keyspace.work - work_before_ > kQuickWorkMax) cut_short();
  return !failed();
}

void Call::limit_work() {
  // Even a single command needs a limit, since it can name one large key a million times.
  if (keyspace.work - work_before_ > kAllWorkMax) refuse(kTooMuchWork);
}

bool Call::may_collect(size_t elements) {
  if (elements > kCollectedElementsMax)
    refuse("TOOBIG the command would combine, sort, move or store more than 2 million elements");
  collected_elements_ = std::max(collected_elements_, elements);
  return reserve(0);
}

bool Call::reserve(size_t bytes) {
  constexpr size_t kBytesPerElement = 48;
  bytes += kBytesPerElement * collected_elements_;
  if (keyspace.waiter == nullptr) {
    if (keyspace.is_hurried && bytes > kQuickWorkMax * kBytesPerWork) cut_short();
  } else if (!failed() && !keyspace.waiter->await_room(bytes)) {
    fail(kVoidRun);
  }
  return !failed();
}

void Call::note_growth(int64_t bytes) {
  if (keyspace.waiter == nullptr) return;
  keyspace.waiter->footprint.grown_bytes += bytes;
  reserve(0);
}

void Call::cut_short() {
  if (failed()) return;
  keyspace.is_cut_short = true;
  fail("BUSY the command takes too long for this thread");
}

int64_t Call::integer(size_t i, const char* error) {
  const std::optional<int64_t> number = parse_integer(arguments[i]);
  if (!number) fail(error);
  return number.value_or(0);
}

size_t Call::at_least(size_t i, int64_t least, const char* error) {
  const int64_t number = integer(i, error);
  if (number < least) fail(error);
  return failed() ? 0 : static_cast<size_t>(number);
}

double Call::score(size_t i, const char* error) {
  const std::optional<double> number = parse_score(arguments[i]);
  if (!number) fail(error);
  return number.value_or(0);
}

Database Call::database_at(size_t i) {
  const int64_t number = integer(i);
  if (number < 0 || number >= kDatabases) fail(kNoSuchDatabase);
  return failed() ? 0 : static_cast<Database>(number);
}

Key& Call::key(size_t i) {
  return find_key(caller_.database, i);
}

Key& Call::key_in(Database database, size_t i) {
  if (!failed()) fail(reach_key(database, arguments[i], caller_, keyspace));
  return find_key(database, i);
}

Key& Call::find_key(Database database, size_t i) {
  Key* const found = failed()        ? nullptr
                     : database == 0 ? keyspace.find(arguments[i])
                                     : keyspace.find(storage::stored_key(database, arguments[i]));
  if (found != nullptr) return *found;
  fail(kUnnamedKey);
  unknown_ = {};
  return unknown_;
}

std::string_view Call::value(size_t i, ValueType type) {
  const KeyState& state = key(i).state;
  if (!state.value) return {};
  if (state.type == type) return *state.value;
  fail(wrong_type_error(state.type));
  return {};
}

void Call::store(size_t i, ValueType type, CollectionWriter collection) {
  constexpr uint64_t kWorkToConvertElement = 40;
  if (is_void()) return;
  if (collection.empty()) return put(i, {});
  std::optional<std::string> bytes = collection.take();
  if (!storage::tree::stays_flat(type, *bytes, keyspace.limits)) {
    if (const size_t bytes_max = kMadeBytesMax / (type == ValueType::kSortedSet ? 2 : 1);
        bytes->size() > bytes_max) {
      return fail("TOOBIG the command would store a new " + std::string(storage::name_of(type)) +
                  " of more than " + std::to_string(bytes_max >> 20) + " MiB");
    }
    // The work depends on the bytes too, so that a transaction is stopped before it has made many
    // collections of that size.
    const uint64_t work = kWorkToConvertElement * storage::count_elements(*bytes);
    if (!spend(std::max<uint64_t>(work, bytes->size() / 2))) return;
    if (!reserve(Footprint::kCopiesOfNewValue * bytes->size())) return;
    bytes = storage::tree::root_of(type, *bytes, keyspace.limits);
    if (!bytes) return fail(kDamagedCollection);
  }
  put(i, {std::move(bytes), key(i).state.expires_at_ms, type});
}

void Call::store(size_t i, ValueType type, const Elements& elements) {
  size_t bytes = 0;
  for (const std::string_view element : elements) bytes += element.size() + 2;
  CollectionWriter collection(bytes);
  collection.add(elements);
  store(i, type, std::move(collection));
}

void Call::replace(size_t i, ValueType type, CollectionWriter collection) {
  store(i, type, std::move(collection));
  if (!is_void()) key(i).state.expires_at_ms = 0;
}

void Call::put(Key& written, KeyState state) {
  if (written.state.type == ValueType::kCausal && state.value && state.type != ValueType::kCausal)
    fail(kOverwritesCausalKey);
  if (is_void()) return;
  if (keyspace.waiter != nullptr)
    note_growth(static_cast<int64_t>(root_bytes_of(state) - root_bytes_of(written.state)));
  if (state.value) keyspace.work += state.value->size() / kBytesPerWork;
  written.is_written |= state.value || written.state.value;
  written.state = std::move(state);
}

void Call::copy(size_t from, Key& to) {
  if (is_void()) return;
  const Key& source = key(from);
  check_copy(source.state);
  if (!reserve(root_bytes_of(source.state))) return;
  put(to, source.state);
  to.copied_from = source.key_of_pages();
  to.new_entries = 1;
  to.was_there = false;  // Valkey notifies the copy as new in any case.
}

void Call::check_copy(const KeyState& state) {
  if (storage::is_collection(state.type) && storage::generation_of(*state.value) != 0 &&
      root_bytes_of(state) > storage::kRootBytesMax) {
    fail(
        "TOOBIG a collection that is copied or renamed would also change by more than 16 MiB: do "
        "one after the other");
  }
}

void Call::add_events(Key& changed, std::string_view event) {
  if (is_void()) return;
  const bool is_there = changed.state.value.has_value();
  const bool was_there = std::exchange(changed.was_there, is_there);
  if (!was_there && !is_there) return;
  EventList& list = keyspace.notified;
  if (!was_there) list.add(changed.name, "new");
  list.add(changed.name, event.empty() ? std::string_view(lower_case(arguments[0])) : event);
  if (!is_there && event != "del" && event != "expired" && !event.ends_with("_from"))
    list.add(changed.name, "del");
}

void Call::expect_listing(uint64_t bytes_min, uint64_t likely_bytes) {
  if (is_void()) return;
  if (caller_.step == nullptr || caller_.step->kind() != pb::Step::CALL) {
    if (bytes_min > keyspace.room) fail(kTooMuch);
    return;
  }
  if (!std::exchange(keyspace.is_listing, true))
    keyspace.room += kListingBytesMax - kOutcomeBytesMax;
  if (bytes_min > keyspace.room) return fail(kListsTooMuch);
  const size_t bytes = std::min(likely_bytes, keyspace.room);
  if (keyspace.returned_bytes_max == 0 ||
      keyspace.answer_bytes() + keyspace.withheld_bytes + bytes <= keyspace.returned_bytes_max) {
    // The reply is reserved generously: untouched memory costs nothing, and growing would copy it
    // all.
    return out_.reserve(bytes + bytes / 8);
  }
  keyspace.withheld_bytes += bytes;
  fail("BUSY the answer waits for room");
}

uint64_t Call::now_ms() {
  keyspace.has_read_time = true;
  return keyspace.now_ms + keyspace.margin_ms;
}

void Call::reveal() {
  if (!caller_.may_read)
    fail("NOPERM '" + lower_case(arguments[0]) +
         "' needs the right 'read', which this user does not have");
}

void Call::show(std::string_view text) {
  reveal();
  if (out_.size() + text.size() > keyspace.room)
    fail(keyspace.is_listing ? kListsTooMuch : kTooMuch);
  // A listing is covered by the permit of its client.
  if (keyspace.waiter != nullptr && !keyspace.is_listing)
    reserve(keyspace.answer_bytes() + out_.size() + text.size());
  if (!failed()) reply.bulk(text);
}

void Call::show(double score) {
  reveal();
  reply.real(score);
}

}  // namespace torc::node

// Call: what the function of a command works with: its words, the keys that they name, and its
// reply. The first error becomes the reply. After it nothing is stored, and all reads return empty
// values or zero, so a function need not check for errors after each line. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/values/arguments.h"
#include "daemon/node/values/keyspace.h"
#include "daemon/node/values/numbers.h"
#include "daemon/node/values/reply.h"
#include "daemon/node/values/words.h"
#include "storage/types/collection.h"

namespace torc::node {

using storage::CollectionWriter;
using storage::Elements;

constexpr const char* kSyntaxError = "ERR syntax error";
constexpr const char* kNotPositive = "ERR value is out of range, must be positive";
constexpr const char* kDamagedCollection = "ERR the stored collection is damaged";
constexpr const char* kNoSuchDatabase = "ERR DB index is out of range";
constexpr const char* kNoKeys = "ERR numkeys should be greater than 0";

constexpr size_t kCollectedElementsMax = 2'000'000;
// This limits a new collection, which is in memory three times: in its source, as a root, and as
// its pages.
constexpr size_t kMadeBytesMax = 128 << 20;

// Returns the size of the value, including its layers.
size_t root_bytes_of(const KeyState& state);

struct Caller {
  Protocol protocol = Protocol::kResp2;
  bool may_read = true;
  uint64_t random = 0;             // This is the state of next_random().
  const pb::Step* step = nullptr;  // The step tells which keys the caller may use. Null allows all.
  Database database = 0;
  bool is_tracked = false;  // The caller's client may cache what it reads.

  static Caller of(const pb::Step& step) {
    return {step.is_resp3() ? Protocol::kResp3 : Protocol::kResp2,
            !step.denies_read(),
            step.seed(),
            &step,
            step.database() % kDatabases,
            step.is_tracked()};
  }
};

class Call {
 public:
  // The reply is written to `out`. REQUIRES: `out` is empty.
  Call(const Arguments& words, Caller& caller, Keyspace& all_keys, std::string& out)
      : arguments(words),
        keyspace(all_keys),
        reply(out, caller.protocol),
        caller_(caller),
        out_(out) {}

  const Arguments& arguments;
  Keyspace& keyspace;
  ReplyWriter reply;  // What comes from a stored value is written with show() instead.

  void fail(std::string_view error);
  void fail_arity();
  bool failed() const { return !error_.empty(); }
  // Notes that a page is lacking. The command goes on, so that it asks for its other pages too, but
  // it stores nothing and fails.
  void lack_pages() { lacks_pages_ = true; }
  // Fails with an error that applies whatever the lacking pages contain, so these need not be
  // fetched.
  void refuse(std::string_view error);
  bool is_void() const { return failed() || lacks_pages_; }
  // Ends the call, and returns its error, which is empty after a success.
  std::string take_error();

  // Counts work that is about to be done. Returns false if the command has failed, which includes
  // being cut short.
  bool spend(uint64_t work);
  // Fails the command if it has done all the work that it may do.
  void limit_work();
  void cut_short();
  // Called before so many elements are in memory at once, other than in the reply. Returns false if
  // the command has failed, as it does if they are too many.
  bool may_collect(size_t elements);
  // Called before the command takes so much memory beside those elements. A long run waits for a
  // permit, and a run on the Node's thread is cut short if it is much. Returns false if the command
  // has failed.
  bool reserve(size_t bytes);
  // Called before a value grows by so many bytes, unless put() makes the change.
  void note_growth(int64_t bytes);
  uint64_t range_bytes_left = kRangeBytesMax;

  // ---- Words, by their number; 0 is the command

  size_t size() const { return arguments.size(); }
  std::string_view operator[](size_t i) const { return arguments[i]; }
  // Returns true if word `i` is this keyword, and false if there is no such word.
  bool is(size_t i, std::string_view upper) const {
    return i < size() && equals_word(arguments[i], upper);
  }
  // Like is(), but another word must follow.
  bool is_option(size_t i, std::string_view upper) const { return i + 1 < size() && is(i, upper); }
  int64_t integer(size_t i, const char* error = kNotAnInteger);
  size_t at_least(size_t i, int64_t least, const char* error);
  Database database_at(size_t i);
  double score(size_t i, const char* error = kNotAFloat);

  // ---- Keys, by the number of the word that names them

  Key& key(size_t i);
  // Returns the key of that name in any database. The request need not have named it
  // (other_keys.h).
  Key& key_in(Database database, size_t i);
  Database database() const { return caller_.database; }
  bool exists(size_t i) { return key(i).state.value.has_value(); }
  // Returns the key's value, which is empty if it has none. Fails the command if the value has
  // another type.
  std::string_view value(size_t i, ValueType type);
  // Stores a collection. An empty one deletes the key, and a large one becomes a root. Views into
  // the old value become invalid, so the reply must be written first.
  void store(size_t i, ValueType type, CollectionWriter collection);
  void store(size_t i, ValueType type, const Elements& elements);
  // Like store(), for a key of any type. The key loses its expiry.
  void replace(size_t i, ValueType type, CollectionWriter collection);
  void put(size_t i, KeyState state) { put(key(i), std::move(state)); }
  void put(Key& written, KeyState state);
  // Copies a value with its expiry. It reads no page, whatever the value's size.
  void copy(size_t from, Key& to);
  // Checks a key that still uses the pages of the key from which it was copied. Fails the command
  // if the root has grown so large that it could only be stored with new pages.
  void check_copy(const KeyState& state);

  // ---- Keyspace notifications (key_events.h), after the change

  // Adds an event for the key, which is named after the command unless `event` is given. The events
  // `new` before it and `del` behind it are added as needed. A key that existed neither before nor
  // after the change gets no event.
  void notify(size_t i, std::string_view event = {}) {
    if (notifies()) notify(key(i), event);
  }
  void notify(Key& changed, std::string_view event) {
    if (notifies()) add_events(changed, event);
  }
  // Like notify(), for a result that has replaced the key. An empty result is notified as a
  // deletion.
  void notify_stored(size_t i, std::string_view event = {}) {
    if (notifies()) notify(i, exists(i) ? event : "del");
  }
  bool notifies() const { return keyspace.notified.classes != 0; }

  // ---- What comes from a value

  // Fails the command unless the caller has the right to read.
  void reveal();
  // Called before elements of a large collection are read for the reply. Fails the command if the
  // reply would be too large, or if the client's session must first get a permit for it.
  void expect_listing(uint64_t bytes_min, uint64_t likely_bytes);
  void show(std::string_view text);
  void show(double score);
  void show_count(size_t count) { reply.integer(static_cast<int64_t>(count)); }

  size_t reply_bytes() const { return out_.size(); }
  // Puts these bytes before the reply. It is for a reply whose length is known only at its end.
  void prepend(std::string_view resp) { out_.insert(0, resp); }

  Caller& caller() { return caller_; }
  // Returns the time in milliseconds since the Unix epoch.
  uint64_t now_ms();
  uint64_t random() { return next_random(caller_.random); }

 private:
  Key& find_key(Database database, size_t i);
  void add_events(Key& changed, std::string_view event);

  Caller& caller_;
  std::string& out_;
  const uint64_t work_before_ = keyspace.work;
  size_t collected_elements_ = 0;  // The command has had at most so many elements in memory.
  std::string error_;
  bool lacks_pages_ = false;
  Key unknown_;  // This stands in for a key that the keyspace lacks.
};

}  // namespace torc::node

// Call: what the function of a command works with: its words, the keys that they name, and its
// reply. The first error becomes the reply. After it nothing is stored, and what is read is empty
// or zero, so a function need not look after each line. Pure.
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

constexpr size_t kHeldElementsMax = 2'000'000;
// Of a new collection. It is in memory three times: in its source, as a root, and as its pages.
constexpr size_t kMadeBytesMax = 128 << 20;

// Of the value, with its layers.
size_t root_bytes_of(const KeyState& state);

struct Caller {
  Protocol protocol = Protocol::kResp2;
  bool may_read = true;
  uint64_t random = 0;             // the state of next_random()
  const pb::Step* step = nullptr;  // tells which keys it may use; null: all
  Database database = 0;
  bool is_tracked = false;  // its client may cache what it reads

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
  // The reply is written to `out`, which is empty.
  Call(const Arguments& words, Caller& caller, Keyspace& all_keys, std::string& out)
      : arguments(words),
        keyspace(all_keys),
        reply(out, caller.protocol),
        caller_(caller),
        out_(out) {}

  const Arguments& arguments;
  Keyspace& keyspace;
  ReplyWriter reply;  // for all but what comes from a value

  void fail(std::string_view error);
  void fail_arity();
  bool failed() const { return !error_.empty(); }
  // The command goes on, so that it asks for its other pages too, but it stores nothing and fails.
  void lack_pages() { lacks_pages_ = true; }
  // Fails with what holds whatever the lacking pages have, so that they need not be fetched.
  void refuse(std::string_view error);
  bool is_void() const { return failed() || lacks_pages_; }
  // Ends the call.
  std::string take_error();

  // Counts work that is about to be done. False if the command has failed, be it by being cut
  // short.
  bool spend(uint64_t work);
  // Fails if the command has done all the work that it may.
  void limit_work();
  void cut_short();
  // Before so many elements are in memory at once, other than as a reply. Refuses too many.
  bool may_hold(size_t elements);
  // Before the command takes so much memory beside those elements. A long run waits for it, and a
  // hurried one is cut short if it is much. False if the command has failed.
  bool reserve(size_t bytes);
  // Before a value grows by so much other than by put().
  void note_growth(int64_t bytes);
  uint64_t range_bytes_left = kRangeBytesMax;

  // ---- Words, by their number; 0 is the command

  size_t size() const { return arguments.size(); }
  std::string_view operator[](size_t i) const { return arguments[i]; }
  // False behind the last.
  bool is(size_t i, std::string_view upper) const {
    return i < size() && equals_word(arguments[i], upper);
  }
  // The same, if another word follows.
  bool is_option(size_t i, std::string_view upper) const { return i + 1 < size() && is(i, upper); }
  int64_t integer(size_t i, const char* error = kNotAnInteger);
  size_t at_least(size_t i, int64_t least, const char* error);
  Database database_at(size_t i);
  double score(size_t i, const char* error = kNotAFloat);

  // ---- Keys, by the number of the word that names them

  Key& key(size_t i);
  // The key of that name in any database, which the request need not have named (other_keys.h).
  Key& key_in(Database database, size_t i);
  Database database() const { return caller_.database; }
  bool exists(size_t i) { return key(i).state.value.has_value(); }
  // Empty if there is none. Fails if it has another type.
  std::string_view value(size_t i, ValueType type);
  // An empty collection deletes the key, and a large one becomes a root. Views into its value end,
  // so the reply comes first.
  void store(size_t i, ValueType type, CollectionWriter collection);
  void store(size_t i, ValueType type, const Elements& elements);
  // The same for a key of any type, which loses its expiry.
  void replace(size_t i, ValueType type, CollectionWriter collection);
  void put(size_t i, KeyState state) { put(key(i), std::move(state)); }
  void put(Key& written, KeyState state);
  // With its expiry. It reads no page, whatever the size.
  void copy(size_t from, Key& to);
  // Of a key whose pages are still another's. Fails if its root could be stored only by new pages.
  void check_copy(const KeyState& state);

  // ---- Keyspace notifications (key_events.h), after the change

  // The events `new` before it, and `del` behind it, follow from what has become of the key. One
  // that neither was nor is there has none. Without a name the event is named as the command.
  void notify(size_t i, std::string_view event = {}) {
    if (notifies()) notify(key(i), event);
  }
  void notify(Key& changed, std::string_view event) {
    if (notifies()) add_events(changed, event);
  }
  // Of a result that has replaced the key: an empty one has only deleted it.
  void notify_stored(size_t i, std::string_view event = {}) {
    if (notifies()) notify(i, exists(i) ? event : "del");
  }
  bool notifies() const { return keyspace.notified.classes != 0; }

  // ---- What comes from a value

  // Fails unless the caller may read.
  void reveal();
  // Before elements of a large collection are read for the reply. Fails if it has no room for
  // them, or if the client has yet to make room.
  void expect_listing(uint64_t bytes_min, uint64_t likely_bytes);
  void show(std::string_view text);
  void show(double score);
  void show_count(size_t count) { reply.integer(static_cast<int64_t>(count)); }

  size_t reply_bytes() const { return out_.size(); }
  // For a reply whose length is known only at its end: puts this before it.
  void prepend(std::string_view resp) { out_.insert(0, resp); }

  Caller& caller() { return caller_; }
  // Since the Unix epoch.
  uint64_t now_ms();
  uint64_t random() { return next_random(caller_.random); }

 private:
  Key& find_key(Database database, size_t i);
  void add_events(Key& changed, std::string_view event);

  Caller& caller_;
  std::string& out_;
  const uint64_t work_before_ = keyspace.work;
  size_t held_elements_ = 0;  // the most so far
  std::string error_;
  bool lacks_pages_ = false;
  Key unknown_;  // stands for a key that the keyspace lacks
};

}  // namespace torc::node

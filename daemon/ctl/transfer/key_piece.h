// KeyPiece: a key, or a part of a large one, as the standard commands that store it. Every reader
// of keys (a server, a dump, a store) gives pieces to a KeySink, and every writer is one. The
// pieces of a key follow each other, and only the last one says whether the key is whole.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/commands.h"

namespace torc::ctl {

using Words = std::vector<std::string>;
using WordViews = std::vector<std::string_view>;

// A piece is larger only if a single element is.
constexpr size_t kPieceBytesMax = 1 << 20;
// Of small keys. Each batch costs a daemon two rounds and a sync, however few keys it has.
constexpr size_t kKeysWrittenAtOnce = 4096;
// A key of several pieces is built under its staging key, and renamed when it is whole. That is its
// name, cut to leave room, and a suffix that no program uses by chance.
constexpr std::string_view kStagingSuffix = ".torc-partial-8c1f5e7a";
constexpr size_t kStagingStemBytesMax = (64 << 10) - kStagingSuffix.size();
// In the dumps of earlier releases.
constexpr std::string_view kFormerStagingSuffix = ".torc-partial";
std::string staging_key_of(std::string_view key);
inline bool is_staging_key(std::string_view key) {
  return key.ends_with(kStagingSuffix);
}
// The flaw of such a key, which the copy of another one might overwrite.
constexpr const char* kIsStagingKey =
    "its name is reserved for what an import or a restore has not finished";
// How long to wait for a rename. A daemon copies the pages, and itself gives up when they stand
// still.
int seconds_to_rename(size_t staged_bytes);

struct CollectionType {
  std::string_view name;  // as TYPE answers
  std::string_view add_command;
  size_t words_per_entry;  // 2 for a field and its value, or a score and its member
};

inline constexpr std::array<CollectionType, 4> kCollectionTypes = {
    {{"hash", "HSET", 2}, {"set", "SADD", 1}, {"zset", "ZADD", 2}, {"list", "RPUSH", 1}}};

// Null for any other type.
const CollectionType* collection_type_named(std::string_view name);

// A field with a lifetime is a command of its own: HSETEX key PXAT ms FIELDS 1 field value
constexpr std::string_view kTimedFieldCommand = "HSETEX";
constexpr size_t kFieldExpiryPosition = 3;
constexpr size_t kTimedFieldPosition = 6;

class ExpiryLead;

struct KeyPiece {
  uint32_t database = 0;
  std::string key{};
  // As TYPE answers, or "script" or "library". A piece of the type "none" deletes its key.
  std::string type{};
  std::vector<Words> commands{};
  bool replaces = true;      // false: its elements are added to the key that is there
  bool is_in_parts = false;  // a string that is made by SETRANGE, not by SET
  bool is_encoded = false;   // one TORC.SET has the value as a daemon stores it
  bool is_first = true;
  bool is_last = true;
  uint64_t line = 0;  // where the key begins in a dump
  // Of a key of a backup: from then on it counts as expired, and is not written.
  std::optional<long long> gone_at_ms{};

  // Of the last piece:
  std::optional<long long> expires_at_ms{};  // a SET has its own PXAT instead
  bool may_vanish = false;                   // a hash of which each field has a lifetime
  bool is_abandoned = false;                 // the earlier pieces do not count
  std::string flaw{};                        // why the key cannot be copied; it is abandoned, too

  // It takes several commands.
  bool is_compound() const {
    return is_in_parts || (!is_encoded && (type == "stream" || collection_type_named(type)));
  }
  // Whether the target is asked about the key first. The values of a causal key need its context to
  // replace those that are there. Without a DEL, a PEXPIREAT would also end a key of another type.
  bool depends_on_target() const { return type == "causal" || (!replaces && expires_at_ms); }
  bool is_code() const { return type == "script" || type == "library"; }
  // The key is sound, but torc lacks its type or a part of its state. All readers say that alike.
  bool is_unsupported() const { return flaw.starts_with("torc cannot store "); }
  size_t bytes() const;
  std::string staging_key() const { return staging_key_of(key); }
  // The commands, with `name` in the place of the key. REQUIRES: is_compound().
  std::vector<WordViews> commands_on(std::string_view name) const;
  // Adds the lead to all its expiries.
  Outcome add_lead(ExpiryLead& lead);
};

using KeySink = std::function<Outcome(KeyPiece)>;

// Cuts one compound key into pieces. It ends with finish() or abandon().
class PieceCutter {
 public:
  // `head` has the database, key and type. The sink must outlive the cutter.
  PieceCutter(KeyPiece head, const KeySink& sink)
      : head_(head), piece_(std::move(head)), sink_(sink) {}

  // Takes the arguments of the type's add_command out of `elements`. REQUIRES: whole entries.
  // Those of a hash may each have an expiry, in ms since the Unix epoch; 0: never.
  Outcome add_elements(std::span<std::string> elements, std::span<const uint64_t> expiries = {});
  // Of a stream, or of a string in parts.
  Outcome add_command(Words command);
  // The bytes of a string in order, with or without its zeros, and then its size. Equal strings
  // give equal commands, however they are cut here.
  Outcome add_bytes(size_t offset, std::string_view bytes);
  Outcome end_string(size_t size);

  // For a key of which only the stem of its staging key was known so far.
  void complete_name(std::string key) { piece_.key = std::move(key); }
  Outcome finish(std::optional<long long> expires_at_ms);
  Outcome abandon(std::string flaw = {});

 private:
  Outcome make_room(size_t bytes);
  Outcome end_part();

  const KeyPiece head_;
  KeyPiece piece_;
  size_t bytes_ = 0;  // of `piece_`
  bool has_lasting_element_ = false;
  size_t part_offset_ = 0;  // of a string: the bytes of its next SETRANGE
  std::string part_;
  const KeySink& sink_;
};

// Gives a key that is in memory to the sink. `elements` are its values, or with `expiries` as for
// add_elements(). REQUIRES: `head` has the type "string", "causal" or that of a collection, and
// there are elements. A string comes in parts if it is too large for SET, or large and sparse.
Outcome give_key(KeyPiece head, Words elements, std::optional<long long> expires_at_ms,
                 const KeySink& sink, std::span<const uint64_t> expiries = {});
KeyPiece script_piece(std::string_view script);
KeyPiece library_piece(std::string_view code);

struct CodeCount {
  size_t scripts = 0;
  size_t libraries = 0;

  // REQUIRES: piece.is_code()
  void add(const KeyPiece& piece) { ++(piece.type == "script" ? scripts : libraries); }
  size_t sum() const { return scripts + libraries; }
  // " and 1 script and 2 libraries"; empty if there are none.
  std::string text() const;
};

// Where a command of a dump has its key.
size_t key_position(const Words& command);
// `key "k"`, or `key "k" of database 3`
std::string key_text(std::string_view key, uint32_t database);

}  // namespace torc::ctl

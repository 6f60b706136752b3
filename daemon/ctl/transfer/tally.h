// Tally: counts what a copy has made of each key, script and library, whatever its source and its
// target are. Its owner learns of each one that the target has not stored, and decides whether that
// ends the copy. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

enum class Fate : uint8_t {
  kStored,
  kKept,     // The target has a key of this name, which stays.
  kDeleted,  // A client has deleted the key at the target a moment ago.
  kExpired,
  kRefused,      // The source cannot give this key, or the target cannot take it.
  kInterrupted,  // The target has trouble that may pass.
  kFailed,       // The target has other trouble.
};

struct Verdict {
  Fate fate = Fate::kStored;
  std::string why{};  // for the last three fates
  bool has_replaced = false;
};

class Tally {
 public:
  // Gets the last piece of a key that is not stored. Its failure ends the copy.
  using Judge = std::function<Outcome(const KeyPiece& last, const Verdict&)>;

  explicit Tally(Judge judge) : judge_(std::move(judge)) {}

  // Counts a key at its last piece, and ignores one that its source has given up without a flaw.
  Outcome count(const KeyPiece& piece, const Verdict& verdict);

  size_t keys(Fate fate) const { return counts_of(fate).keys; }
  CodeCount code(Fate fate) const { return counts_of(fate).code; }
  size_t all(Fate fate) const { return keys(fate) + code(fate).sum(); }
  // The refused ones after which the copy has gone on.
  size_t skipped() const { return skipped_; }
  size_t replaced_keys() const { return replaced_keys_; }
  // "3 keys and 1 script"
  std::string stored_text() const;

 private:
  struct Counts {
    size_t keys = 0;
    CodeCount code{};
  };

  Counts counts_of(Fate fate) const { return counts_.contains(fate) ? counts_.at(fate) : Counts(); }

  const Judge judge_;
  std::map<Fate, Counts> counts_;
  size_t replaced_keys_ = 0;
  size_t skipped_ = 0;
};

// The refused keys after which an import goes on.
enum class Skips : uint8_t {
  kNone,
  kUnsupported,  // what torc lacks, such as a type; the import then fails at its end
  kAll,
};

// The judge of an import. `skip_label` begins the line on standard error for a skipped key. Any
// other refusal ends the import, and so does trouble of the target.
Tally::Judge import_judge(Skips skips, std::string skip_label = "skipped");
// Fails if keys were skipped without the user's consent, so that no script takes a part for the
// whole.
Outcome check_complete(const Tally& tally, Skips skips);

}  // namespace torc::ctl

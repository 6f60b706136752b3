// ImportTally: counts the keys that an import has stored, and decides whether a key that is refused
// ends it. Trouble of the cluster always does. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/key_writer.h"

namespace torc::ctl {

class ImportTally {
 public:
  // The refused keys after which the import goes on.
  enum class Skips : uint8_t {
    kNone,
    kUnsupported,  // what torc lacks, such as a type; the import then fails at its end
    kAll,
  };

  // `skip_label` begins the line on standard error for such a key.
  explicit ImportTally(Skips skips, std::string skip_label = "skipped")
      : skips_(skips), skip_label_(std::move(skip_label)) {}

  // The tally must outlive it.
  KeyWriter::Report report() {
    return [this](const KeyPiece& last, const std::string& error) { return count(last, error); };
  }

  size_t stored() const { return keys_ + code_.sum(); }
  size_t skipped() const { return skipped_; }
  // "3 keys and 1 script"
  std::string stored_text() const;
  // Fails if keys were skipped without the user's consent, so no script takes a part for the whole.
  Outcome check_complete() const;

 private:
  Outcome count(const KeyPiece& last, const std::string& error);

  const Skips skips_;
  const std::string skip_label_;
  size_t keys_ = 0;
  CodeCount code_;
  size_t skipped_ = 0;
};

}  // namespace torc::ctl

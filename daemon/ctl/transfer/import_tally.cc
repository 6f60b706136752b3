#include "daemon/ctl/transfer/import_tally.h"

#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/progress.h"

namespace torc::ctl {
namespace {

// `line 7, key "k"`
std::string place_of(const KeyPiece& piece) {
  std::string what = piece.is_code() ? "a " + piece.type : key_text(piece.key, piece.database);
  if (piece.line == 0) return what;
  const bool has_name = piece.is_code() || !piece.key.empty();
  return "line " + std::to_string(piece.line) + (has_name ? ", " + what : "");
}

}  // namespace

Outcome ImportTally::count(const KeyPiece& last, const std::string& error) {
  if (error.empty() && last.type != "none") last.is_code() ? code_.add(last) : void(++keys_);
  if (error.empty()) return {};
  const std::string words = place_of(last) + ": " + error;
  if (!is_refusal(last, error)) {
    return std::unexpected(words + "; the import can be started again");
  }
  if (skips_ == Skips::kNone || (skips_ == Skips::kUnsupported && !last.is_unsupported()))
    return std::unexpected(words + "; --skip-refused goes on after such keys");
  print_notice(skip_label_ + " " + words);
  ++skipped_;
  return {};
}

Outcome ImportTally::check_complete() const {
  if (skips_ == Skips::kAll || skipped_ == 0) return {};
  return std::unexpected("the import is not complete: torc cannot store " +
                         counted(skipped_, "key") + "; --skip-refused accepts that");
}

std::string ImportTally::stored_text() const {
  return std::to_string(keys_) + " keys" + code_.text();
}

}  // namespace torc::ctl

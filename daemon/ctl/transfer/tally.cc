#include "daemon/ctl/transfer/tally.h"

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

Outcome Tally::count(const KeyPiece& piece, const Verdict& verdict) {
  const bool is_stored = verdict.fate == Fate::kStored;
  if (!piece.is_last || (piece.is_abandoned && piece.flaw.empty())) return {};
  if (is_stored && piece.type == "none") return {};
  Counts& counts = counts_[verdict.fate];
  piece.is_code() ? counts.code.add(piece) : void(++counts.keys);
  if (!is_stored) {
    Outcome judged = judge_(piece, verdict);
    skipped_ += judged && verdict.fate == Fate::kRefused ? 1 : 0;
    return judged;
  }
  replaced_keys_ += verdict.has_replaced ? 1 : 0;
  return {};
}

std::string Tally::stored_text() const {
  return std::to_string(keys(Fate::kStored)) + " keys" + code(Fate::kStored).text();
}

Tally::Judge import_judge(Skips skips, std::string skip_label) {
  return [skips, label = std::move(skip_label)](const KeyPiece& last,
                                                const Verdict& verdict) -> Outcome {
    const std::string words = place_of(last) + ": " + verdict.why;
    if (verdict.fate != Fate::kRefused)
      return std::unexpected(words + "; the import can be started again");
    if (skips == Skips::kNone || (skips == Skips::kUnsupported && !last.is_unsupported()))
      return std::unexpected(words + "; --skip-refused goes on after such keys");
    print_notice(label + " " + words);
    return {};
  };
}

Outcome check_complete(const Tally& tally, Skips skips) {
  if (skips == Skips::kAll || tally.skipped() == 0) return {};
  return std::unexpected("the import is not complete: torc cannot store " +
                         counted(tally.skipped(), "key") + "; --skip-refused accepts that");
}

}  // namespace torc::ctl

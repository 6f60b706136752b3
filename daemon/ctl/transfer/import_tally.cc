#include "daemon/ctl/transfer/import_tally.h"

#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/progress.h"

namespace torc::ctl {
namespace {

// Whether the error is about this command, and not about the state of the cluster.
bool is_refusal(std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  return code == "TOOBIG" || code == "WRONGTYPE" || code == "NOPERM" || code == "NOGROUP" ||
         code == "BUSYGROUP" ||
         error.starts_with("EXECABORT Transaction discarded:") ||  // beyond a limit of a daemon
         (code == "ERR" && !error.starts_with("ERR storage failed"));
}

// `line 7, key "k"`
std::string place_of(const KeyPiece& piece) {
  std::string what = piece.type == "script" ? "a script" : key_text(piece.key, piece.database);
  if (piece.line == 0) return what;
  const bool has_name = piece.type == "script" || !piece.key.empty();
  return "line " + std::to_string(piece.line) + (has_name ? ", " + what : "");
}

}  // namespace

Outcome ImportTally::count(const KeyPiece& last, const std::string& error) {
  if (error.empty() && last.type != "none") ++(last.type == "script" ? scripts_ : keys_);
  if (error.empty() && last.lack.empty()) return {};
  const std::string words = place_of(last) + ": " + (error.empty() ? last.lack : error);
  if (!error.empty() && error != last.flaw && !is_refusal(error)) {
    return std::unexpected(words + "; the import can be started again");
  }
  if (skip_label_.empty())
    return std::unexpected(words + "; --skip-refused goes on after such keys");
  print_notice(skip_label_ + " " + words);
  ++skipped_;
  return {};
}

std::string ImportTally::stored_text() const {
  return std::to_string(keys_) + " keys" +
         (scripts_ > 0 ? " and " + counted(scripts_, "script") : "");
}

}  // namespace torc::ctl

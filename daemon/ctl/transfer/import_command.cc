#include <string>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/transfer/copier.h"
#include "daemon/ctl/transfer/dump_reader.h"
#include "daemon/ctl/transfer/rdb_import.h"

namespace torc::ctl {

Outcome import_keys(Client& client, const ImportOptions& options) {
  const auto file = open_input(options.file);
  if (!file) return std::unexpected(file.error());
  const std::string name = options.file == "-" ? "standard input" : options.file;
  const Skips skips = options.skips_refused ? Skips::kAll : Skips::kUnsupported;
  Tally tally(import_judge(skips));
  const bool is_rdb = is_rdb_file(file->get());
  const auto read_keys = is_rdb ? read_rdb_file : read_dump;
  const std::string item = is_rdb ? "key" : "command";
  Outcome copied = Copier(client, {}, tally).copy([&](const KeySink& sink) {
    return read_keys(file->get(), client.database(), sink);
  });
  const size_t stored = tally.all(Fate::kStored);
  const size_t skipped = tally.skipped();
  if (copied || stored > 0) print("imported " + tally.stored_text() + "\n", stderr);
  if (skipped > 0) print("skipped " + counted(skipped, item) + "\n", stderr);
  if (copied) copied = check_complete(tally, skips);
  if (!copied) return std::unexpected(name + ": " + copied.error());
  if (stored == 0 && skipped > 0) return std::unexpected(name + ": every " + item + " was refused");
  return {};
}

}  // namespace torc::ctl

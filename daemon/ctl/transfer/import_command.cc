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
  Tally tally(import_judge(options.skips_refused ? "skipped" : ""));
  const auto read_keys = is_rdb_file(file->get()) ? read_rdb_file : read_dump;
  const Outcome copied = Copier(client, {}, tally).copy([&](const KeySink& sink) {
    return read_keys(file->get(), client.database(), sink);
  });
  const size_t stored = tally.all(Fate::kStored);
  const size_t skipped = options.skips_refused ? tally.all(Fate::kRefused) : 0;
  if (copied || stored > 0) print("imported " + tally.stored_text() + "\n", stderr);
  if (skipped > 0) print("skipped " + counted(skipped, "command") + "\n", stderr);
  if (!copied) return std::unexpected(name + ": " + copied.error());
  if (stored == 0 && skipped > 0) return std::unexpected(name + ": every command was refused");
  return {};
}

}  // namespace torc::ctl

#include <string>
#include <utility>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/transfer/dump_reader.h"
#include "daemon/ctl/transfer/import_tally.h"
#include "daemon/ctl/transfer/key_writer.h"
#include "daemon/ctl/transfer/rdb_import.h"

namespace torc::ctl {

Outcome import_keys(Client& client, const ImportOptions& options) {
  const auto file = open_input(options.file);
  if (!file) return std::unexpected(file.error());
  const std::string name = options.file == "-" ? "standard input" : options.file;
  using enum ImportTally::Skips;
  ImportTally tally(options.skips_refused ? kAll : kUnsupported);
  KeyWriter writer(client, tally.report());
  const bool is_rdb = is_rdb_file(file->get());
  const auto read_keys = is_rdb ? read_rdb_file : read_dump;
  const std::string item = is_rdb ? "key" : "command";
  Outcome read = read_keys(file->get(), client.database(),
                           [&writer](KeyPiece piece) { return writer.add(std::move(piece)); });
  if (Outcome sent = writer.flush(); !sent) read = std::move(sent);
  if (read || tally.stored() > 0) print("imported " + tally.stored_text() + "\n", stderr);
  if (tally.skipped() > 0) print("skipped " + counted(tally.skipped(), item) + "\n", stderr);
  if (read) read = tally.check_complete();
  if (!read) return std::unexpected(name + ": " + read.error());
  if (tally.stored() == 0 && tally.skipped() > 0) {
    return std::unexpected(name + ": every " + item + " was refused");
  }
  return {};
}

}  // namespace torc::ctl

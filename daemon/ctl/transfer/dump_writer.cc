#include "daemon/ctl/transfer/dump_writer.h"

#include <string>

#include "daemon/ctl/client.h"
#include "daemon/ctl/files.h"

namespace torc::ctl {

void DumpWriter::add(const KeyPiece& piece) {
  if (piece.is_abandoned && piece.is_first) return;
  select(piece.database);
  if (!piece.is_compound()) {
    for (const Words& words : piece.commands)
      print(format_command(WordViews(words.begin(), words.end())));
    if (piece.expires_at_ms)
      print(format_command({"PEXPIREAT", piece.key, std::to_string(*piece.expires_at_ms)}));
    return;
  }
  const bool is_staged =
      !piece.is_first || !piece.is_last || piece.key.ends_with(kFormerStagingSuffix);
  const std::string name = is_staged ? piece.staging_key() : piece.key;
  if (piece.is_first || piece.is_abandoned) print(format_command({"DEL", name}));
  for (const WordViews& command : piece.commands_on(name)) print(format_command(command));
  if (!piece.is_last || piece.is_abandoned) return;
  if (is_staged) print(format_command({"RENAME", name, piece.key}));
  if (piece.expires_at_ms) {
    print(format_command({"PEXPIREAT", piece.key, std::to_string(*piece.expires_at_ms)}));
  }
}

void DumpWriter::select(uint32_t database) {
  if (database != database_) print(format_command({"SELECT", std::to_string(database)}));
  database_ = database;
}

}  // namespace torc::ctl

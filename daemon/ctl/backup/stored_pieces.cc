#include "daemon/ctl/backup/stored_pieces.h"

#include <optional>
#include <string>
#include <utility>

#include "daemon/ctl/backup/stored_pages.h"

#include "storage/stream.h"

namespace torc::ctl {

Outcome give_stored(const BackupKey& key, const KeySink& sink) {
  if (key.is_script) return sink(script_piece(key.values.front()));
  std::optional<long long> at_ms;
  if (key.expires_at_ms != 0) at_ms = static_cast<long long>(key.expires_at_ms);
  KeyPiece head{.key = std::string(key.key), .type = std::string(key.type_name())};
  head.database = key.database;
  if (!head.is_compound()) return give_key(std::move(head), key.values, at_ms, sink);

  PieceCutter cutter(std::move(head), sink);
  StoredPages pages(key.stores, key.partition);
  Outcome given;
  const auto status = [&] {
    pages.forget();
    return given ? Status() : Status(StatusCode::kIoError, given.error());
  };
  const auto give_elements = [&](Words elements) {
    given = cutter.add_elements(elements);
    return status();
  };
  const auto give_commands = [&](storage::StreamCommands commands) {
    for (Words& command : commands) {
      command[key_position(command)] = key.key;
      if (given) given = cutter.add_command(std::move(command));
    }
    return status();
  };
  const std::string stored = key.stored_key();
  const Status walked =
      key.type == storage::ValueType::kStream
          ? storage::walk_stream(stored, key.values.front(), pages, give_commands)
          : storage::walk_collection(key.type, stored, key.values.front(), pages, give_elements);
  if (!given) return given;
  return walked.ok() ? cutter.finish(at_ms) : cutter.abandon(walked.message());
}

}  // namespace torc::ctl

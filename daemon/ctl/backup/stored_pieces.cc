#include "daemon/ctl/backup/stored_pieces.h"

#include <optional>
#include <string>
#include <utility>

#include "daemon/ctl/backup/stored_pages.h"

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
  const Status walked =
      storage::walk_collection(key.type, key.stored_key(), key.values.front(), pages, [&](Words elements) {
        pages.forget();
        given = cutter.add_elements(elements);
        return given ? Status() : Status(StatusCode::kIoError, given.error());
      });
  if (!given) return given;
  return walked.ok() ? cutter.finish(at_ms) : cutter.abandon(walked.message());
}

}  // namespace torc::ctl

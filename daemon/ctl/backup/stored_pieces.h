// Cuts a key of a backup or a store into pieces, in bounded memory.
#pragma once

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

// A collection that cannot be read to its end is abandoned, with a flaw. Fails only with the sink.
Outcome give_stored(const BackupKey& key, const KeySink& sink);
// The same for a cluster, which takes a small key of any type in one command, as it was stored.
Outcome give_encoded(const BackupKey& key, const KeySink& sink);

}  // namespace torc::ctl

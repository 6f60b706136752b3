// The commands of the torc tool. Each sends its requests through the client and prints its result
// on standard output, or returns an error for standard error. Called by main() only.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"

namespace torc::ctl {

// Nothing on success, else the error of the cluster or the tool.
using Outcome = std::expected<void, std::string>;

// How facts are shown: as JSON, or as text, with every column or with those that fit a terminal.
struct Display {
  bool json = false;
  bool verbose = false;
};

// cluster_commands.cc: over TORC.STATUS. status() fails when a part of the keys is unavailable.
Outcome status(Client& client, const Display& display);
struct MemberFilter {
  std::vector<std::string> tags;      // KEY=VALUE, all of them; KEY= for members without that tag
  std::vector<std::string> statuses;  // livenesses or states, any of them
};
Outcome members(Client& client, const MemberFilter& filter, const Display& display);
// `changes` are KEY=VALUE; KEY= removes a tag.
Outcome tag(Client& client, const std::string& name, const std::vector<std::string>& changes,
            bool json);

// watch_command.cc: prints the members, and then each change, through whichever daemon answers.
// Ends with a signal, or when its output has no reader.
struct WatchOptions {
  bool json = false;
  std::string command;  // for the shell; it gets each line as JSON on standard input
};
Outcome watch_members(Client& client, const WatchOptions& options);

// top_command.cc: traffic, members, alarms and moves of the whole cluster, each second, until it is
// interrupted or has shown `looks` of them. Lines where standard output is no terminal.
Outcome top(Client& client, std::optional<uint32_t> looks);

// slowlog_command.cc: prints the newest `count` entries of all members' slow logs. It names the
// members that it leaves out on standard error, and fails only if that is all of them.
Outcome slowlog(Client& client, uint32_t count, bool json);

// repair_command.cc: has the copies of all partitions compared, or of one, and waits until they are
// equal.
Outcome repair(Client& client, std::optional<uint32_t> partition, bool json);

// ring_commands.cc: over TORC.RING. With an `svg_file` the circle is drawn into it instead.
Outcome ring(Client& client, const std::string& svg_file, bool json);
// Asks every daemon of the cluster, and fails if their rings differ or break a rule.
Outcome check(Client& client, bool json);
// Fails if anything would be unavailable or lost without these racks and members.
Outcome check_without(Client& client, const std::vector<std::string>& names, bool json);

// key_commands.cc
Outcome owners(Client& client, const std::string& key, const Display& display);
// Without `json`, prints the value's bytes unchanged, and a line end on a terminal only.
// An empty level is the default one. Of a causal key it prints the context and all values.
Outcome get(Client& client, const std::string& key, const std::string& level, bool json);
// The value "-" means standard input.
Outcome put(Client& client, const std::string& key, const std::string& value,
            const std::string& level, bool json);
Outcome del(Client& client, const std::string& key, bool json);

// transfer_commands.cc: all keys of a Keyspace as commands on standard output, which `import` and
// `redis-cli --pipe` read. It fails if it leaves out keys that it was not told to. With the name
// of an `rdb_file` they go there.
Outcome export_keys(Client& client, bool strings_only, const std::string& rdb_file);
// Likewise those of one store, as visit_store() finds them.
Outcome salvage_keys(const std::string& dir, bool ignores_lead);

// transfer/import_command.cc: stores the keys of a file. Stops at the first one that is refused.
struct ImportOptions {
  std::string file = "-";      // standard input
  bool skips_refused = false;  // it names them, and goes on
};
Outcome import_keys(Client& client, const ImportOptions& options);

// transfer/copy_command.cc: `import --from`, which takes them from a server.
struct CopyOptions {
  std::vector<Endpoint> source{};
  Credentials credentials{};  // for the source
  bool skips_refused = false;
  bool is_dry_run = false;
  bool follows = false;
  bool deletes = false;               // the target of a follower may have keys
  bool verifies = false;              // instead of copying, or after following
  std::optional<Endpoint> metrics{};  // where a follower serves its lag
};
Outcome copy_keys(Client& client, const CopyOptions& options);

// backup_commands.cc: has every member copy its store, all at one moment. When it fails, nothing of
// it is left on the members.
struct BackupOptions {
  std::string name{};              // If it is empty, the backup is named after the time.
  std::string to{};                // If it is empty, the parts stay on the members' disks.
  std::optional<size_t> keep{};    // So many stay of the backups that are named after the time.
  std::optional<uint64_t> rate{};  // All members together send so many bytes a second at most.
  bool json = false;
};
Outcome backup(Client& client, const BackupOptions& options);
Outcome list_backups(Client& client, bool json);
Outcome delete_backup(Client& client, const std::string& name, bool json);
// The same two for the backups in the directory `to`, which needs no cluster.
Outcome list_pulled_backups(const BackupOptions& options);
Outcome delete_pulled_backup(const BackupOptions& options);

// restore_command.cc: writes the keys of a backup, whose parts lie in `dirs`, to a cluster of any
// size. Keys that the cluster has stay as they are.
struct RestoreOptions {
  std::vector<std::string> dirs{};
  bool merges = false;      // the cluster may hold data; keys deleted since the backup come back
  bool overwrites = false;  // likewise, and the keys of the backup replace those that it has
  std::optional<std::string> pattern{};  // only the keys that match it, and no scripts
  bool is_partial = false;               // parts may be missing
  bool ignores_lead = false;             // the clocks were behind at the time of the backup
  std::vector<std::string> typed{};      // the command line, for the advice on how to resume
};
Outcome restore(Client& client, const RestoreOptions& options);

}  // namespace torc::ctl

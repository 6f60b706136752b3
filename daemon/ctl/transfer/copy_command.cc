#include <algorithm>
#include <string>
#include <utility>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/comparison.h"
#include "daemon/ctl/transfer/follower.h"
#include "daemon/ctl/transfer/import_tally.h"
#include "daemon/ctl/transfer/key_writer.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/transfer/progress.h"

namespace torc::ctl {
namespace {

using KeyspacesTask = std::function<Outcome(Keyspace& source, Keyspace& target)>;

Outcome with_keyspaces(Client& client, const CopyOptions& options, const KeyspacesTask& task) {
  auto reached = Client::connect(options.source, options.credentials);
  if (!reached) return std::unexpected("the source: " + reached.error());
  auto source = Keyspace::open(*reached, options.credentials.database);
  if (!source) return std::unexpected("the source: " + source.error());
  auto target = Keyspace::open(client, options.credentials.database);
  if (!target) return std::unexpected(target.error());
  if (target->clients().size() != 1) return std::unexpected("the target cannot be a Redis Cluster");
  if (std::ranges::any_of(target->run_ids(),
                          [&](const std::string& id) { return source->run_ids().contains(id); })) {
    return std::unexpected("the source and the target are the same server");
  }
  return task(*source, *target);
}

Outcome copy_once(Keyspace& source, KeyWriter& writer, const CopyOptions& options) {
  Progress progress;
  uint64_t keys = 0;
  Outcome done = source.read_all([&](KeyPiece piece) {
    if (piece.is_last) ++keys;
    progress.show_bar(options.is_dry_run ? "checking" : "copying", keys, source.estimated_keys());
    return writer.add(std::move(piece));
  });
  if (Outcome sent = writer.flush(); done) done = std::move(sent);
  if (!done) return done;
  for (const std::string& what : source.omissions().left_out) print_notice("left out " + what);
  if (source.gaps_text().empty()) return {};
  return std::unexpected(std::string("the copy ") +
                         (options.is_dry_run ? "would not be" : "is not") +
                         " complete: " + source.gaps_text());
}

// A follower deletes what the source does not have, so it must not meet keys of others by surprise.
Outcome check_for_follow(Keyspace& source, Keyspace& target, bool deletes) {
  if (source.server() != Server::kRedis)
    return std::unexpected("--follow needs a Redis as its source");
  if (deletes) return {};
  return target.scan([](Client& client, const WordViews& keys) -> Outcome {
    return std::unexpected("the target has keys, such as " +
                           key_text(keys.front(), client.database()) +
                           ", and --follow makes it equal to the source: --delete lets it delete "
                           "those that the source lacks");
  });
}

ImportTally tally_for(const CopyOptions& options) {
  using enum ImportTally::Skips;
  if (options.is_dry_run) return ImportTally(kAll, "cannot take");
  if (options.skips_refused) return ImportTally(kAll);
  // A follower that went on would fail only at its end, when the programs have been stopped for it.
  return ImportTally(options.follows ? kNone : kUnsupported);
}

Outcome copy_or_follow(Client& client, const CopyOptions& options) {
  ImportTally tally = tally_for(options);
  using enum KeyWriter::Mode;
  const bool mirrors = options.follows && options.skips_refused;
  KeyWriter writer(client, tally.report(),
                   options.is_dry_run ? kDryRun
                   : mirrors          ? kMirror
                                      : kWrite);
  Outcome done = with_keyspaces(client, options, [&](Keyspace& source, Keyspace& target) {
    return options.follows ? check_for_follow(source, target, options.deletes)
                           : copy_once(source, writer, options);
  });
  if (done && options.follows) done = follow(client, writer, options);
  if (options.follows) {
    if (done) print_notice("stopped: the target has the changes up to the signal");
  } else if (done || tally.stored() > 0) {
    print_notice((options.is_dry_run ? "would import " : "imported ") + tally.stored_text());
  }
  if (tally.skipped() == 0) return done;
  if (!options.is_dry_run) print_notice("skipped " + counted(tally.skipped(), "key"));
  if (!done) return done;
  if (!options.is_dry_run) return tally.check_complete();
  return std::unexpected("the target cannot take " + counted(tally.skipped(), "key"));
}

}  // namespace

Outcome copy_keys(Client& client, const CopyOptions& options) {
  const std::optional<uint32_t> named = client.credentials().database;
  if (named.value_or(0) != 0 && named != options.credentials.database) {
    return std::unexpected("each database is copied into that of the same number: name database " +
                           std::to_string(client.database()) +
                           " in --from, too, or in neither address");
  }
  Outcome done = options.verifies && !options.follows ? Outcome() : copy_or_follow(client, options);
  if (done && options.verifies) done = with_keyspaces(client, options, compare_keys);
  erase_progress();
  return done;
}

}  // namespace torc::ctl

#include <algorithm>
#include <string>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/comparison.h"
#include "daemon/ctl/transfer/copier.h"
#include "daemon/ctl/transfer/follower.h"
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
  if (source->server() == Server::kTorc && target->server() == Server::kTorc) {
    const std::string id = fetch_cluster_id(client);
    if (!id.empty() && id == fetch_cluster_id(*reached))
      return std::unexpected("the source and the target are the same cluster");
  }
  return task(*source, *target);
}

Outcome copy_all(Keyspace& source, Copier& copier, const CopyOptions& options) {
  Progress progress;
  uint64_t keys = 0;
  Outcome done = copier.copy([&](const KeySink& sink) {
    return source.read_all([&](KeyPiece piece) {
      if (piece.is_last) ++keys;
      progress.show_bar(options.is_dry_run ? "checking" : "copying", keys, source.estimated_keys());
      return sink(std::move(piece));
    });
  });
  if (!done) return done;
  for (const std::string& what : source.omissions().left_out) print_notice("left out " + what);
  if (source.gaps_text().empty()) return {};
  return std::unexpected(std::string("the copy ") +
                         (options.is_dry_run ? "would not be" : "is not") +
                         " complete: " + source.gaps_text());
}

// A follower deletes what the source does not have, so it must not meet keys of others by surprise.
Outcome check_no_keys(Keyspace& target) {
  return target.scan([](Client& client, const WordViews& keys) -> Outcome {
    return std::unexpected("the target has keys, such as " +
                           key_text(keys.front(), client.database()) +
                           ", and --follow makes it equal to the source: --delete lets it delete "
                           "those that the source lacks");
  });
}

Outcome copy_once(Client& client, const CopyOptions& options) {
  const Skips skips =
      options.is_dry_run || options.skips_refused ? Skips::kAll : Skips::kUnsupported;
  Tally tally(import_judge(skips, options.is_dry_run ? "cannot take" : "skipped"));
  Outcome done = with_keyspaces(client, options, [&](Keyspace& source, Keyspace&) {
    Copier copier(client, {.is_dry_run = options.is_dry_run}, tally);
    return copy_all(source, copier, options);
  });
  if (done || tally.all(Fate::kStored) > 0)
    print_notice((options.is_dry_run ? "would import " : "imported ") + tally.stored_text());
  const size_t skipped = tally.skipped();
  if (skipped == 0) return done;
  if (!options.is_dry_run) print_notice("skipped " + counted(skipped, "key"));
  if (!done) return done;
  if (!options.is_dry_run) return check_complete(tally, skips);
  return std::unexpected("the target cannot take " + counted(skipped, "key"));
}

}  // namespace

Outcome copy_keys(Client& client, const CopyOptions& options) {
  const std::optional<uint32_t> named = client.credentials().database;
  if (named.value_or(0) != 0 && named != options.credentials.database) {
    return std::unexpected("each database is copied into that of the same number: name database " +
                           std::to_string(client.database()) +
                           " in --from, too, or in neither address");
  }
  Outcome done;
  if (options.follows) {
    done = with_keyspaces(client, options, [&](Keyspace&, Keyspace& target) {
      return options.deletes ? Outcome() : check_no_keys(target);
    });
    if (done) done = follow(client, options);
  } else {
    done = options.verifies ? with_keyspaces(client, options, compare_keys)
                            : copy_once(client, options);
  }
  erase_progress();
  return done;
}

}  // namespace torc::ctl

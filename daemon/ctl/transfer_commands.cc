#include <cstdio>
#include <optional>
#include <string>
#include <utility>

#include "daemon/ctl/backup/backup_reader.h"
#include "daemon/ctl/backup/stored_pieces.h"
#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/counted.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/output_file.h"
#include "daemon/ctl/transfer/dump_writer.h"
#include "daemon/ctl/transfer/keyspace.h"
#include "daemon/ctl/transfer/rdb_export.h"
#include "daemon/ctl/transfer/tally.h"

namespace torc::ctl {
namespace {

// Prints a dump, counts its keys, and names those that it lacks.
struct Exported {
  DumpWriter dump{};
  std::optional<RdbExport> rdb{};  // takes its place
  Tally tally{[](const KeyPiece& last, const Verdict& verdict) {
    print(key_text(last.key, last.database) + " is not exported: " + verdict.why + "\n", stderr);
    return Outcome();
  }};
  size_t causal = 0;  // those of the flawed keys that no RDB file can hold
  bool has_unreadable_keys = false;

  Outcome add(KeyPiece piece) {
    if (rdb && piece.type == "causal") {
      piece.is_abandoned = true;
      piece.flaw = "Redis has no causal keys";
      ++causal;
    }
    if (!rdb) {
      dump.add(piece);
    } else if (piece.type != "script") {
      if (Outcome added = rdb->add(piece); !added) return added;
    }
    has_unreadable_keys |= is_unreadable(piece.flaw);
    const Fate fate = piece.flaw.empty() ? Fate::kStored : Fate::kRefused;
    return std::ferror(stdout) == 0 ? tally.count(piece, {fate, piece.flaw}) : flush_output();
  }

  size_t keys() const { return tally.keys(Fate::kStored); }
  size_t flawed() const { return tally.keys(Fate::kRefused); }

  std::string summary() const {
    const CodeCount code = tally.code(Fate::kStored);
    if (!rdb || code.scripts == 0) return "exported " + tally.stored_text() + "\n";
    return "exported " + std::to_string(keys()) + " keys" +
           CodeCount{.libraries = code.libraries}.text() + "; an RDB file cannot hold the " +
           counted(code.scripts, "script") + "\n";
  }
};

Outcome report_omissions(const Keyspace& keyspace, const Exported& done) {
  const Keyspace::Omissions& omitted = keyspace.omissions();
  if (omitted.other_types > 0) {
    print("left out " + std::to_string(omitted.other_types) + " keys that hold no string\n",
          stderr);
  }
  for (const std::string& what : omitted.left_out) print("left out " + what + "\n", stderr);
  print(lead_warning(omitted.lead_ms, "correct them, and export again"), stderr);
  std::string words = keyspace.gaps_text();
  if (done.flawed() > 0) {
    words += std::string(words.empty() ? "" : "; ") + "it lacks " + counted(done.flawed(), "key") +
             ", named above";
  }
  if (words.empty()) return {};
  if (done.has_unreadable_keys || omitted.unreadable_partitions > 0) {
    words +=
        ". To save more: free space where disks are full; after damage, torc accept-loss if an "
        "alarm offers it, and let another daemon join";
  }
  return std::unexpected("the export is not complete: " + words);
}

// An export that lacks what another run might get is kept, but not in the place of an earlier one.
Outcome commit_rdb_file(OutputFile& file, const Keyspace& keyspace, const Exported& done) {
  const bool is_whole = done.flawed() == done.causal && keyspace.gaps_text().empty();
  if (is_whole || !file.replaces()) return file.commit();
  const std::string name = file.divert(".incomplete");
  Outcome committed = file.commit();
  if (committed) print("the previous file stays; this export is in " + name + "\n", stderr);
  return committed;
}

}  // namespace

Outcome export_keys(Client& client, bool strings_only, const std::string& rdb_file) {
  constexpr mode_t kOnlyOwner = 0600;
  OutputFile file;
  Exported done;
  auto keyspace = Keyspace::open(client, client.credentials().database, strings_only);
  Outcome read = keyspace ? Outcome() : std::unexpected(keyspace.error());
  if (read && !rdb_file.empty()) {
    read = file.open(rdb_file == "-" ? "/dev/stdout" : rdb_file, kOnlyOwner);
    if (read) read = done.rdb.emplace(file).begin();
  }
  if (read)
    read = keyspace->read_all([&done](KeyPiece piece) { return done.add(std::move(piece)); });
  if (read && done.rdb) read = done.rdb->finish();
  if (read && done.rdb) read = commit_rdb_file(file, *keyspace, done);
  done.dump.finish();
  if (read) read = flush_output();
  if (!read) {
    return std::unexpected("the export ends after " + std::to_string(done.keys()) +
                           " keys, and is not complete: " + read.error());
  }
  print(done.summary(), stderr);
  return report_omissions(*keyspace, done);
}

Outcome salvage_keys(const std::string& dir, bool ignores_lead) {
  const auto store = open_to_salvage(dir);
  if (!store) return std::unexpected(store.error());
  const uint64_t lead_ms = ignores_lead ? 0 : estimate_lead_ms(**store);
  Exported done;
  const KeySink sink = [&done](KeyPiece piece) { return done.add(std::move(piece)); };
  const auto gaps = visit_store(**store, dir, lead_ms,
                                [&sink](const BackupKey& key) { return give_stored(key, sink); });
  done.dump.finish();
  constexpr const char* kCaveat =
      "a damaged store may lack writes: keys can be missing, old, or deleted since\n";
  if (!gaps) return std::unexpected(gaps.error());
  print(done.summary() + kCaveat + repair_warning(dir) +
            lead_warning(lead_ms, "salvage again with --ignore-lead"),
        stderr);
  std::string lost = (*store)->damage();
  if (!lost.empty()) lost += ", and the dump lacks them";
  if (done.flawed() > 0) {
    lost += std::string(lost.empty() ? "" : "; ") + "the dump lacks " +
            counted(done.flawed(), "collection") + ", named above";
  }
  if (*gaps == 0) return lost.empty() ? Outcome() : std::unexpected(lost);
  return std::unexpected((lost.empty() ? "" : lost + "; ") + "damage hides keys in " +
                         counted(*gaps, "place") +
                         "; the dump has the rest: keep it. If many are missing, a whole table "
                         "may hide the older ones. " +
                         ldb_advice(dir));
}

}  // namespace torc::ctl

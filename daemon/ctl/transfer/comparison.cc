#include "daemon/ctl/transfer/comparison.h"

#include <bit>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/transfer/progress.h"
#include "daemon/ctl/transfer/stream_builder.h"

namespace torc::ctl {
namespace {

struct KeyDigest {
  std::string type = "none";
  uint64_t content = 0;
  std::optional<long long> expires_at_ms{};
  std::string flaw{};
};
using KeyDigests = std::map<std::string, KeyDigest, std::less<>>;

uint64_t chained(uint64_t before, std::string_view word) {
  return std::hash<std::string>()(std::to_string(before).append(" ").append(word));
}

// PFCOUNT of a Redis writes its result into the header of a HyperLogLog.
void clear_cached_count(std::string& value) {
  using std::string_view_literals::operator""sv;
  constexpr size_t kCountAt = 8;
  constexpr size_t kCountBytes = 8;
  const bool is_counter =
      value.starts_with("HYLL\0\0\0\0"sv) || value.starts_with("HYLL\1\0\0\0"sv);
  if (is_counter && value.size() >= kCountAt + kCountBytes)
    value.replace(kCountAt, kCountBytes, kCountBytes, '\0');
}

// A chain where the order counts, and else a sum.
void add_to_digest(const std::string& type, Words& command, uint64_t& content) {
  if (command.front() == "XCLAIM") command[kClaimTimePosition].clear();
  if (command.front() == kTimedFieldCommand) {
    const uint64_t timed = chained(chained(0, command[kFieldExpiryPosition]), command.back());
    content += chained(timed, command[kTimedFieldPosition]);
    return;
  }
  if (type == "string") clear_cached_count(command[2]);
  const bool is_ordered = type == "stream" || type == "string" || type == "list";
  const size_t step = is_ordered || type == "set" ? 1 : 2;
  for (size_t i = 2; i < command.size(); i += step) {
    if (is_ordered) {
      content = chained(content, command[i]);
    } else if (type == "zset") {
      const double score = std::strtod(command[i].c_str(), nullptr) + 0.0;  // -0 is 0
      content += chained(std::bit_cast<uint64_t>(score), command[i + 1]);
    } else {
      content += chained(type == "hash" ? chained(0, command[i + 1]) : 0, command[i]);
    }
  }
}

Outcome read_digests(Keyspace& keyspace, Client& client, const WordViews& keys,
                     KeyDigests& digests) {
  return keyspace.read(client, keys, [&digests](KeyPiece piece) {
    KeyDigest& digest = digests[piece.key];
    if (piece.is_first) digest = {.type = piece.type};
    for (Words& command : piece.commands) add_to_digest(piece.type, command, digest.content);
    digest.expires_at_ms = piece.expires_at_ms;
    digest.flaw = piece.flaw;
    return Outcome();
  });
}

// Empty if they are equal.
std::string difference_of(const KeyDigest& source, const KeyDigest& target) {
  if (!source.flaw.empty()) return "cannot be copied from the source: " + source.flaw;
  if (!target.flaw.empty()) return "cannot be read at the target: " + target.flaw;
  if (source.type != target.type) {
    return target.type == "none" ? "is missing"
                                 : "has the type " + target.type + ", not " + source.type;
  }
  if (source.content != target.content)
    return source.type == "string" ? "has another value or expiry" : "has other elements";
  return source.expires_at_ms == target.expires_at_ms ? "" : "has another expiry";
}

// By key. `at` is the client of the source that has them.
std::expected<std::map<std::string_view, std::string>, std::string> differences_in(
    Keyspace& source, Client& at, Keyspace& target, const WordViews& keys) {
  KeyDigests wanted;
  KeyDigests found;
  Client& other = *target.clients().front();
  Outcome done = read_digests(source, at, keys, wanted);
  if (!done) return std::unexpected(done.error());
  done = other.select(at.database());
  const bool lacks_database = !done && done.error().starts_with("ERR");
  if (done) done = read_digests(target, other, keys, found);
  if (!done && !lacks_database) return std::unexpected(done.error());
  std::map<std::string_view, std::string> differences;
  for (const std::string_view key : keys) {
    std::string difference = difference_of(wanted[std::string(key)], found[std::string(key)]);
    if (!difference.empty()) differences[key] = std::move(difference);
  }
  return differences;
}

}  // namespace

Outcome find_surplus(Keyspace& source, Keyspace& target, const Keyspace::PageVisitor& visit) {
  return target.scan([&](Client& client, const WordViews& keys) -> Outcome {
    const auto surplus = source.absent(client.database(), keys);
    if (!surplus) return std::unexpected(surplus.error());
    return visit(client, *surplus);
  });
}

Outcome compare_keys(Keyspace& source, Keyspace& target) {
  Progress progress;
  uint64_t compared = 0;
  uint64_t different = 0;
  Outcome done = source.scan([&](Client& client, const WordViews& keys) -> Outcome {
    auto differences = differences_in(source, client, target, keys);
    // A key may have expired between the two reads, and a cursor may give an element twice.
    if (differences && !differences->empty()) {
      WordViews again;
      for (const auto& [key, how] : *differences) again.push_back(key);
      differences = differences_in(source, client, target, again);
    }
    if (!differences) return std::unexpected(differences.error());
    for (const auto& [key, how] : *differences)
      print_notice(key_text(key, client.database()) + " " + how);
    different += differences->size();
    compared += keys.size();
    progress.show_bar("comparing", compared, source.estimated_keys());
    return {};
  });
  if (done) {
    done = find_surplus(source, target, [&different](Client& client, const WordViews& keys) {
      for (const std::string_view key : keys)
        print_notice(key_text(key, client.database()) + " is only at the target");
      different += keys.size();
      return Outcome();
    });
  }
  if (!done) return done;
  print_notice("compared " + counted(compared, "key"));
  if (different > 0) return std::unexpected(counted(different, "key differs", "keys differ"));
  for (const Keyspace* const side : {&source, &target}) {
    if (!side->gaps_text().empty())
      return std::unexpected("the comparison is not complete: " + side->gaps_text());
  }
  print_notice("both sides are equal");
  return {};
}

}  // namespace torc::ctl

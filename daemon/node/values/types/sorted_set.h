// SortedSet: a sorted set, small or large. This file also has the functions with which commands
// sort, answer and store members. Pure.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "daemon/node/values/types/stored_collection.h"

namespace torc::node::commands {

using storage::ScoredMember;
using Members = std::vector<ScoredMember>;

constexpr ValueType kSortedSet = ValueType::kSortedSet;

class SortedSet : public StoredCollection {
 public:
  SortedSet(Call& call, size_t word) : StoredCollection(call, word, kSortedSet) {}

  struct Change {
    std::string_view name;
    std::optional<double> before;  // This is empty if the name is no member.
    std::optional<double> after;
  };

  std::optional<double> score_of(std::string_view name);
  // Returns how many members come before this one, which need not exist.
  size_t count_before(const ScoredMember& member);
  // Returns how many members have at most this score.
  size_t count_up_to(double score);
  // Returns how many members come before the first one whose name is not below this name. As in
  // Redis, that is meaningful only if all members have the same score.
  size_t count_before_name(std::string_view name);
  Members members(Range range);
  void for_each(Range range, const std::function<void(const ScoredMember&)>& visitor,
                bool is_reversed = false);
  Members members_at(std::span<const size_t> places);
  // Answers a step of ZSCAN.
  void scan(const ScanOptions& options);

  // REQUIRES: the names of the changes are distinct.
  void change(std::span<const Change> changes);
  void remove(Range range);

 private:
  const Members& flat_members();
  static Members members_of(std::span<const Entry> by_score);
  size_t count_before_key(std::string_view score_key);
  void note(const Change& change);

  Members flat_members_;
  Elements flat_names_;
  NameIndex index_{flat_names_};
};

// The options of ZADD and GEOADD.
struct AddOptions {
  bool only_new = false;
  bool only_known = false;
  bool only_higher = false;
  bool only_lower = false;
  bool counts_changes = false;
  bool increments = false;

  // Takes word `i` as an option. Returns false if it is none.
  bool take(const Call& call, size_t i);
};
// Adds the members to the first key, and answers as ZADD does.
void add_members(Call& call, const AddOptions& options, std::span<const ScoredMember> members);

void sort_members(Call& call, std::span<ScoredMember> members);
CollectionWriter encoded(std::span<const ScoredMember> members);
// Adds a member to a reply that begin_pairs() has begun.
void show_member(Call& call, const ScoredMember& member, bool with_score);
void answer_members(Call& call, std::span<const ScoredMember> members, bool with_scores);

}  // namespace torc::node::commands

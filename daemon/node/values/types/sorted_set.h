// How the commands read, answer and store the members of a sorted set. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <span>
#include <vector>

#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {

using storage::ScoredMember;
using Members = std::vector<ScoredMember>;  // in their order

constexpr ValueType kSortedSet = ValueType::kSortedSet;

// Of the key in this word.
inline Members members_of(Call& call, size_t i) {
  const Elements elements = call.elements(i, kSortedSet);
  Members members;
  members.reserve(elements.size() + 1);
  for (const std::string_view element : elements) {
    const auto member = ScoredMember::of(element);
    if (!member) call.fail("ERR the stored collection is damaged");
    members.push_back(member.value_or(ScoredMember()));
  }
  return members;
}

inline void sort_members(Call& call, std::span<ScoredMember> members) {
  call.keyspace.work += members.size() * std::bit_width(members.size());
  std::sort(members.begin(), members.end());
}

inline CollectionWriter encoded(std::span<const ScoredMember> members) {
  size_t bytes = 0;
  for (const ScoredMember& member : members) bytes += sizeof member.score + member.name.size() + 2;
  CollectionWriter collection(bytes);
  for (const ScoredMember& member : members) collection.add(member.score, member.name);
  return collection;
}

inline void answer_members(Call& call, std::span<const ScoredMember> members, bool with_scores) {
  begin_pairs(call, members.size(), with_scores);
  for (const ScoredMember& member : members) {
    begin_pair(call, with_scores);
    call.show(member.name);
    if (with_scores) call.show(member.score);
  }
}

}  // namespace torc::node::commands

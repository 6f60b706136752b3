// The commands on ranges of a sorted set: by rank, by score or by name.
#include <algorithm>
#include <string>
#include <utility>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {
namespace {

enum class RangeBy { kRank, kScore, kName };

// One end of a range, as a word gives it.
class Bound {
 public:
  Bound(Call& call, size_t i, RangeBy by)
      : by_(by), word_(call[i]), is_open_(word_.starts_with('(')) {
    if (by == RangeBy::kRank) {
      rank_ = call.integer(i);
    } else if (by == RangeBy::kScore) {
      const auto score = parse_loose_score(word_.substr(is_open_ ? 1 : 0));
      if (!score) call.fail("ERR min or max is not a float");
      score_ = score.value_or(0);
    } else if (!is_open_ && !word_.starts_with('[') && word_ != "-" && word_ != "+") {
      call.fail("ERR min or max not valid string range item");
    }
  }

  int64_t rank() const { return rank_; }
  // How many members come before the range that begins here, or before the end of one that ends
  // here.
  size_t place_in(const Members& members, bool is_end) const {
    if (by_ == RangeBy::kName && (word_ == "-" || word_ == "+"))
      return word_ == "-" ? 0 : members.size();
    const bool takes_equal = is_end != is_open_;
    const auto behind = std::ranges::find_if(members, [&](const ScoredMember& member) {
      const std::partial_ordering order =
          by_ == RangeBy::kScore ? member.score <=> score_ : member.name <=> word_.substr(1);
      return takes_equal ? order > 0 : order >= 0;
    });
    return static_cast<size_t>(behind - members.begin());
  }

 private:
  RangeBy by_;
  std::string_view word_;
  bool is_open_;
  int64_t rank_ = 0;
  double score_ = 0;
};

struct Selection {
  Members members;
  Range range;
};

// Of the key in this word, by the two words behind it. A reversed range names its highest end
// first, and counts ranks from there.
Selection select_range(Call& call, size_t key, RangeBy by, bool is_reversed = false) {
  const Bound first(call, key + 1, by);
  const Bound second(call, key + 2, by);
  Selection selection{members_of(call, key), {}};
  const Members& members = selection.members;
  Range& range = selection.range;
  if (by == RangeBy::kRank) {
    range = range_of(first.rank(), second.rank(), members.size());
    if (is_reversed) range = {members.size() - range.end, members.size() - range.begin};
  } else {
    range.begin = (is_reversed ? second : first).place_in(members, false);
    range.end = std::max(range.begin, (is_reversed ? first : second).place_in(members, true));
  }
  return selection;
}

RangeBy range_named(std::string_view command) {
  const std::string name = lower_case(command);
  if (name.contains("lex")) return RangeBy::kName;
  return name.contains("score") || name == "zcount" ? RangeBy::kScore : RangeBy::kRank;
}

struct RangeOptions {
  RangeBy by;
  bool is_reversed;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t count = -1;

  static RangeOptions of(Call& call, size_t first, bool stores) {
    RangeOptions options{range_named(call[0]), equals_word(call[0].substr(0, 4), "ZREV")};
    const bool may_choose = stores || call.is(0, "ZRANGE");
    for (size_t i = first; i < call.size() && !call.failed(); ++i) {
      if (!stores && call.is(i, "WITHSCORES")) {
        options.with_scores = true;
      } else if (call.is(i, "LIMIT") && i + 2 < call.size()) {
        options.offset = call.integer(++i);
        options.count = call.integer(++i);
      } else if (may_choose && !options.is_reversed && call.is(i, "REV")) {
        options.is_reversed = true;
      } else if (may_choose && options.by == RangeBy::kRank &&
                 (call.is(i, "BYSCORE") || call.is(i, "BYLEX"))) {
        options.by = range_named(call[i]);
      } else {
        call.fail(kSyntaxError);
      }
    }
    if (options.count != -1 && options.by == RangeBy::kRank)
      call.fail(
          "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    if (options.with_scores && options.by == RangeBy::kName)
      call.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    if (options.by == RangeBy::kRank) options.offset = 0;
    return options;
  }
};

}  // namespace

void zcount(Call& call) {
  call.show_count(select_range(call, 1, range_named(call[0])).range.size());
}

void zremrange(Call& call) {
  auto [members, range] = select_range(call, 1, range_named(call[0]));
  call.show_count(range.size());
  if (range.size() == 0) return;
  members.erase(members.begin() + range.begin, members.begin() + range.end);
  call.store(1, kSortedSet, encoded(members));
}

void zrange(Call& call) {
  const bool stores = call.is(0, "ZRANGESTORE");
  const size_t key = stores ? 2 : 1;
  const RangeOptions options = RangeOptions::of(call, key + 3, stores);
  auto [members, range] = select_range(call, key, options.by, options.is_reversed);
  // Negative numbers become too large: such an offset leaves nothing, and such a count all.
  const size_t skipped = std::min(static_cast<size_t>(options.offset), range.size());
  const size_t count = std::min(static_cast<size_t>(options.count), range.size() - skipped);
  const auto chosen = std::span(members).subspan(
      options.is_reversed ? range.end - skipped - count : range.begin + skipped, count);
  if (stores) {
    call.show_count(count);
    return call.replace(1, kSortedSet, encoded(chosen));
  }
  if (options.is_reversed) std::ranges::reverse(chosen);
  answer_members(call, chosen, options.with_scores);
}

}  // namespace torc::node::commands

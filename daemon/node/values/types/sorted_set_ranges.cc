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
  // Returns how many members come before a range that begins at this bound, or with `is_end` before
  // the end of a range that ends at it.
  size_t place_in(SortedSet& set, bool is_end) const {
    const bool takes_equal = is_end != is_open_;
    if (by_ == RangeBy::kScore)
      return takes_equal ? set.count_up_to(score_) : set.count_before({score_, {}});
    if (word_ == "-" || word_ == "+") return word_ == "-" ? 0 : set.size();
    // No name lies between a name and the same name with a zero byte appended.
    std::string name(word_.substr(word_.empty() ? 0 : 1));
    if (takes_equal) name.push_back('\0');
    return set.count_before_name(name);
  }

 private:
  RangeBy by_;
  std::string_view word_;
  bool is_open_;
  int64_t rank_ = 0;
  double score_ = 0;
};

// The members of the key in word `key` that the next two words select. A reversed range names its
// highest end first, and counts ranks from there.
struct Selection {
  Selection(Call& call, size_t key, RangeBy by, bool is_reversed = false)
      : first(call, key + 1, by), second(call, key + 2, by), set(call, key) {
    if (by == RangeBy::kRank) {
      range = range_of(first.rank(), second.rank(), set.size());
      if (is_reversed) range = {set.size() - range.end, set.size() - range.begin};
    } else {
      range.begin = (is_reversed ? second : first).place_in(set, false);
      range.end = std::max(range.begin, (is_reversed ? first : second).place_in(set, true));
    }
  }

  const Bound first;
  const Bound second;
  SortedSet set;
  Range range;
};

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
  call.show_count(Selection(call, 1, range_named(call[0])).range.size());
}

void zremrange(Call& call) {
  Selection selection(call, 1, range_named(call[0]));
  call.show_count(selection.range.size());
  selection.set.remove(selection.range);
  if (selection.range.size() > 0) call.notify(1);
}

void zrange(Call& call) {
  const bool stores = call.is(0, "ZRANGESTORE");
  const size_t key = stores ? 2 : 1;
  const RangeOptions options = RangeOptions::of(call, key + 3, stores);
  Selection selection(call, key, options.by, options.is_reversed);
  const Range range = selection.range;
  // Negative numbers wrap around to huge ones, so a negative offset selects nothing, and a negative
  // count everything.
  const size_t skipped = std::min(static_cast<size_t>(options.offset), range.size());
  const size_t count = std::min(static_cast<size_t>(options.count), range.size() - skipped);
  const size_t begin = options.is_reversed ? range.end - skipped - count : range.begin + skipped;
  const Range chosen{begin, begin + count};
  if (stores) {
    if (!call.may_collect(count)) return;
    CollectionWriter stored;
    selection.set.for_each(chosen, [&](const ScoredMember& m) { stored.add(m.score, m.name); });
    call.show_count(count);
    call.replace(1, kSortedSet, std::move(stored));
    return call.notify_stored(1);
  }
  selection.set.expect_reply(chosen);
  begin_pairs(call, count, options.with_scores);
  const auto show = [&](const ScoredMember& m) { show_member(call, m, options.with_scores); };
  selection.set.for_each(chosen, show, options.is_reversed);
}

}  // namespace torc::node::commands

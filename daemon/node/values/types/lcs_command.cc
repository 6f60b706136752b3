// LCS: the longest common subsequence of two strings (Wagner and Fischer, 1974).
#include <algorithm>
#include <cstdint>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/string_value.h"

namespace torc::node::commands {
namespace {

// A run of bytes that both strings contain, with its start in each.
struct CommonRun {
  size_t in_first = 0;
  size_t in_second = 0;
  size_t length = 0;
};

// Returns the runs of the longest common subsequence, from the last to the first. Of several
// equally long subsequences it picks the one that Valkey finds. REQUIRES: one of the strings is
// shorter than 64 KiB.
std::vector<CommonRun> common_runs(std::string_view first, std::string_view second) {
  // For each pair of prefixes, a bit tells whether the way back drops a byte of the first string.
  std::vector<uint64_t> drops_first(first.size() * second.size() / 64 + 1);
  // This is one row of the table.
  std::vector<uint16_t> lengths(first.empty() ? 0 : second.size());
  size_t cell = 0;
  for (const char byte : first) {
    uint16_t diagonal = 0;
    uint16_t left = 0;
    for (size_t j = 0; j < second.size(); ++j, ++cell) {
      const uint16_t above = lengths[j];
      drops_first[cell / 64] |= uint64_t{above > left} << cell % 64;
      lengths[j] = left = byte == second[j] ? diagonal + 1 : std::max(above, left);
      diagonal = above;
    }
  }
  std::vector<CommonRun> runs;
  for (size_t i = first.size(), j = second.size(); i > 0 && j > 0;) {
    size_t length = 0;
    for (; i > 0 && j > 0 && first[i - 1] == second[j - 1]; --i, --j) ++length;
    if (length > 0) {
      runs.push_back({i, j, length});
    } else {
      cell = (i - 1) * second.size() + j - 1;
      --((drops_first[cell / 64] >> cell % 64 & 1) != 0 ? i : j);
    }
  }
  return runs;
}

struct LcsOptions {
  bool wants_length = false;
  bool wants_runs = false;
  bool with_run_lengths = false;
  int64_t run_length_min = 0;

  static LcsOptions of(Call& call) {
    LcsOptions options;
    for (size_t i = 3; i < call.size(); ++i) {
      if (call.is(i, "LEN")) {
        options.wants_length = true;
      } else if (call.is(i, "IDX")) {
        options.wants_runs = true;
      } else if (call.is(i, "WITHMATCHLEN")) {
        options.with_run_lengths = true;
      } else if (call.is_option(i, "MINMATCHLEN")) {
        options.run_length_min = call.integer(++i);
      } else {
        call.fail(kSyntaxError);
      }
    }
    if (options.wants_length && options.wants_runs)
      call.fail("ERR If you want both the length and indexes, please just use IDX.");
    return options;
  }
};

}  // namespace

void lcs(Call& call) {
  constexpr size_t kCellsMax = 128 << 20;  // Valkey has the same limit.
  for (const size_t i : {1, 2}) {
    if (call.exists(i) && shown_type(call.key(i).state.type) != ValueType::kString)
      call.fail("ERR The specified keys must contain string values");
  }
  const LcsOptions options = LcsOptions::of(call);
  StringValue one(call, 1);
  StringValue other(call, 2);
  const size_t cells = one.size() * other.size();
  if (cells > kCellsMax)
    call.fail("TOOBIG the product of the lengths of the two strings is above 134 million");
  if (!call.spend(cells / 2)) return;
  const std::string_view first = one.view(one.all());
  const std::string_view second = other.view(other.all());
  if (call.is_void()) return;

  std::vector<CommonRun> runs = common_runs(first, second);
  std::string common;
  for (const CommonRun& run : runs | std::views::reverse)
    common += first.substr(run.in_first, run.length);
  if (!options.wants_runs)
    return options.wants_length ? call.show_count(common.size()) : call.show(common);
  std::erase_if(runs, [&](const CommonRun& run) {
    return std::cmp_less(run.length, options.run_length_min);
  });
  call.reply.map(2);
  call.reply.bulk("matches");
  call.reply.array(runs.size());
  for (const CommonRun& run : runs) {
    call.reply.array(options.with_run_lengths ? 3 : 2);
    for (const size_t begin : {run.in_first, run.in_second}) {
      call.reply.array(2);
      call.show_count(begin);
      call.show_count(begin + run.length - 1);
    }
    if (options.with_run_lengths) call.show_count(run.length);
  }
  call.reply.bulk("len");
  call.show_count(common.size());
}

}  // namespace torc::node::commands

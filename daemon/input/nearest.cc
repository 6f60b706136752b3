#include "daemon/input/nearest.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "daemon/input/text.h"

namespace torc::input {
namespace {

constexpr size_t kWordBytesMax = 128;
constexpr size_t kPartBytesMin = 3;

std::string folded(std::string_view word) {
  std::string name = lower_case(word);
  std::ranges::replace(name, '_', '-');
  return name.erase(0, name.find_first_not_of('-'));
}

// The optimal string alignment distance: a letter added, dropped or changed, or two swapped.
size_t slips_between(std::string_view a, std::string_view b) {
  std::vector<size_t> before(b.size() + 1);
  std::vector<size_t> last(b.size() + 1);
  std::vector<size_t> row(b.size() + 1);
  std::iota(last.begin(), last.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t changed = a[i - 1] == b[j - 1] ? 0 : 1;
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + changed});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        row[j] = std::min(row[j], before[j - 2] + 1);
      }
    }
    std::swap(before, last);
    std::swap(last, row);
  }
  return last.back();
}

bool is_end_of(std::string_view part, std::string_view whole) {
  return part.size() >= kPartBytesMin && (whole.starts_with(part) || whole.ends_with(part));
}

}  // namespace

std::optional<std::string> nearest(std::string_view word, const std::vector<std::string>& names) {
  if (word.size() > kWordBytesMax) return std::nullopt;
  const std::string typed = folded(word);
  const size_t slips_max = (typed.size() + 1) / 3;
  std::optional<std::string> best;
  size_t best_slips = 0;
  for (const std::string& name : names) {
    const std::string known = folded(name);
    const size_t slips = slips_between(typed, known);
    if (slips > slips_max && !is_end_of(typed, known) && !is_end_of(known, typed)) continue;
    if (best && slips >= best_slips) continue;
    best = name;
    best_slips = slips;
  }
  return best;
}

std::string did_you_mean(std::string_view word, const std::vector<std::string>& names) {
  const std::optional<std::string> name = nearest(word, names);
  return name ? "; did you mean " + *name + "?" : "";
}

}  // namespace torc::input

#include "daemon/resp/commands/expiry_option.h"

#include <algorithm>
#include <array>
#include <string>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/words.h"

namespace torc::resp {

bool ExpiryOption::take(const Arguments& arguments, size_t& i) {
  static constexpr std::array<std::string_view, 6> kWords = {"EX",   "PX",      "EXAT",
                                                             "PXAT", "KEEPTTL", "PERSIST"};
  const auto* known = std::ranges::find_if(
      kWords, [&](std::string_view one) { return equals_word(arguments[i], one); });
  if (known == kWords.end() || (!word.empty() && word != *known)) return false;
  word = *known;
  if (word == "KEEPTTL" || word == "PERSIST") return true;
  if (i + 1 == arguments.size()) return false;
  number = arguments[++i];
  return true;
}

bool ExpiryOption::apply(std::string_view command, node::PutRequest& put, Action& action) const {
  if (word.empty() || word == "KEEPTTL" || word == "PERSIST") return true;
  const bool is_time = word.ends_with("AT");
  const auto ms = parse_expiry(number, word.front() == 'P' ? 1 : 1000, command, action,
                               is_time ? INT64_MAX : kExpiryMsMax);
  if (!ms) return false;
  (is_time ? put.expires_at_ms : put.expires_in_ms) = ms;
  return true;
}

std::optional<int64_t> parse_expiry(std::string_view text, int64_t unit_ms,
                                    std::string_view command, Action& action, int64_t ms_max) {
  const std::optional<int64_t> number = parse_number(text, action);
  if (!number) return std::nullopt;
  if (*number <= 0 || *number > ms_max / unit_ms) {
    answer_bad_time(command, action);
    return std::nullopt;
  }
  return *number * unit_ms;
}

void answer_bad_time(std::string_view command, Action& action) {
  answer_error("ERR invalid expire time in '" + std::string(command) + "' command", action);
}

std::optional<int64_t> parse_number(std::string_view text, Action& action) {
  const std::optional<int64_t> number = parse_integer(text);
  if (!number) answer_error("ERR value is not an integer or out of range", action);
  return number;
}

}  // namespace torc::resp

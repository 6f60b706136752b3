#include "daemon/node/values/outlook.h"

#include <expected>
#include <type_traits>
#include <utility>

#include "daemon/node/values/types/blocking_pops.h"
#include "daemon/node/values/types/stream_words.h"
#include "daemon/node/values/types/write_options.h"
#include "daemon/node/values/words.h"

namespace torc::node::outlooks {
namespace {

constexpr size_t kFewWordsMax = 1024;  // The reply to so many words has less than 8 KiB.

// Returns what `read` makes of the words, or the error for the client.
template <typename Read>
auto read_words(const Arguments& arguments, Read read)
    -> std::expected<std::invoke_result_t<Read, Call&>, std::string> {
  Caller caller;
  Keyspace no_keys;
  std::string unused;
  Call call(arguments, caller, no_keys, unused);
  auto result = read(call);
  if (call.failed()) return std::unexpected(call.take_error());
  return result;
}

// Returns nullopt if the words are invalid. The command then runs at once, and reports the error.
template <typename Read>
std::optional<Blocking> blocking_in(const Arguments& arguments, Read read) {
  auto blocking = read_words(arguments, read);
  if (!blocking) return std::nullopt;
  return *std::move(blocking);
}

template <typename T>
std::string error_in(const std::expected<T, std::string>& words) {
  return words ? std::string() : words.error();
}

Outlook of_set(const std::expected<commands::SetOptions, std::string>& options,
               std::string_view value) {
  if (!options) return {.error = options.error(), .value = value};
  const bool replaces =
      !options->answers_former && options->condition == commands::SetOptions::Condition::kAlways;
  return {.value = value,
          .compared_bytes = options->expected.size(),
          .expiry = options->expiry,
          .reveals = options->answers_former,
          .has_large_reply = options->answers_former,
          .replaces = replaces,
          .is_blind_set = replaces && !options->keeps_expiry};
}

}  // namespace

Outlook bitfield(const Arguments& arguments) {
  bool writes = false;
  for (size_t i = 2; i < arguments.size(); ++i)
    writes |= equals_word(arguments[i], "SET") || equals_word(arguments[i], "INCRBY");
  return {
      .only_reads = !writes, .reveals = true, .has_large_reply = arguments.size() > kFewWordsMax};
}

Outlook blocking_pop(const Arguments& arguments) {
  return {.has_large_reply = true, .blocking = blocking_in(arguments, commands::blocking_of_pop)};
}

Outlook brings_value(const Arguments& arguments) {
  return {.value = arguments[2]};
}

Outlook del(const Arguments& /*arguments*/) {
  return {.replaces = true};
}

Outlook delex(const Arguments& arguments) {
  if (arguments.size() == 2) return del(arguments);
  return {.value = arguments.size() > 3 ? arguments[3] : std::string_view()};
}

Outlook exchange(const Arguments& arguments) {
  return {.value = arguments.size() > 2 ? arguments[2] : std::string_view(),
          .reveals = true,
          .has_large_reply = true};
}

Outlook expire(const Arguments& arguments) {
  return {.error = error_in(read_words(arguments, commands::expire_options))};
}

Outlook georadius(const Arguments& arguments) {
  bool may_store = false;
  for (size_t i = 5; i < arguments.size(); ++i)
    may_store |= equals_word(arguments[i], "STORE") || equals_word(arguments[i], "STOREDIST");
  return {.only_reads = !may_store, .reveals = !may_store};
}

Outlook getex(const Arguments& arguments) {
  if (arguments.size() == 2) return {.only_reads = true, .reveals = true};
  return {.error = error_in(read_words(arguments, commands::getex_expiry)),
          .reveals = true,
          .has_large_reply = true};
}

Outlook incr(const Arguments& arguments) {
  if (arguments.size() == 2) return {.reveals = true};
  return {.error = error_in(read_words(arguments, commands::increment_of)), .reveals = true};
}

Outlook incrbyfloat(const Arguments& arguments) {
  return {.value = arguments[2], .reveals = true};
}

Outlook mset(const Arguments& arguments) {
  return {.value = arguments.size() == 3 ? arguments[2] : std::string_view(), .replaces = true};
}

Outlook msetex(const Arguments& arguments) {
  const auto options = read_words(arguments, commands::msetex_options);
  return {.error = error_in(options),
          .replaces = options && options->condition == commands::SetOptions::Condition::kAlways};
}

Outlook per_field(const Arguments& arguments) {
  return {.has_large_reply = arguments.size() > kFewWordsMax};
}

Outlook set(const Arguments& arguments) {
  if (arguments.size() == 3) return {.value = arguments[2], .replaces = true, .is_blind_set = true};
  return of_set(read_words(arguments, commands::set_options), arguments[2]);
}

Outlook setex(const Arguments& arguments) {
  return of_set(read_words(arguments, commands::setex_options), arguments[3]);
}

Outlook setrange(const Arguments& arguments) {
  return {.error = error_in(read_words(arguments, commands::setrange_offset)),
          .value = arguments[3]};
}

Outlook subcommand(const Arguments& arguments) {
  return {.error = commands::flaw_of_subcommand(arguments), .is_refused = true};
}

Outlook takes_elements(const Arguments& /*arguments*/) {
  return {.has_large_reply = true};
}

Outlook xread(const Arguments& arguments) {
  return {.has_large_reply = true, .blocking = blocking_in(arguments, commands::blocking_of_read)};
}

}  // namespace torc::node::outlooks

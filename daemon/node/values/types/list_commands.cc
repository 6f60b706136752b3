// The commands on lists.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/list.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kList = ValueType::kList;

bool names_right(const Call& call) {
  return equals_word(call[0].substr(0, 1), "R");
}

// Removes so many elements and adds them to the reply, the outermost first. REQUIRES: the list has
// that many.
void pop_elements(Call& call, List& list, bool at_right, size_t count) {
  if (count == 0) return;
  const size_t size = list.size();
  const Range taken = at_right ? Range{size - count, size} : Range{0, count};
  list.expect_reply(taken);
  const auto elements = list.elements(taken);
  for (size_t i = 0; i < elements.size(); ++i) call.show(elements[at_right ? count - 1 - i : i]);
  list.keep_only(at_right ? Range{0, size - count} : Range{count, size});
}

void notify_pop(Call& call, size_t key, bool at_right) {
  call.notify(key, at_right ? "rpop" : "lpop");
}

// Returns the place of the index in word 2. It is empty if the list has no such element.
Range place_in(Call& call, size_t size) {
  const int64_t index = call.integer(2);
  return range_of(index, index, size);
}

struct FindOptions {
  int64_t rank = 1;
  std::optional<size_t> count{};  // 0 asks for all matches.
  size_t looked_at_max = 0;       // 0 sets no limit.

  static FindOptions of(Call& call) {
    FindOptions options;
    for (size_t i = 3; i < call.size(); i += 2) {
      if (call.is_option(i, "RANK")) {
        options.rank = negatable_at(call, i + 1);
        if (options.rank == 0) {
          call.fail(
              "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
              "or use negative to start from the end of the list");
        }
      } else if (call.is_option(i, "COUNT")) {
        options.count = call.at_least(i + 1, 0, "ERR COUNT can't be negative");
      } else if (call.is_option(i, "MAXLEN")) {
        options.looked_at_max = call.at_least(i + 1, 0, "ERR MAXLEN can't be negative");
      } else {
        call.fail(kSyntaxError);
      }
    }
    return options;
  }
};

size_t magnitude_of(int64_t number) {
  return number < 0 ? 0 - static_cast<size_t>(number) : static_cast<size_t>(number);
}

size_t all_if_zero(size_t limit) {
  return limit == 0 ? SIZE_MAX : limit;
}

}  // namespace

void push(Call& call) {
  List list(call, 1);
  if (list.size() == 0 && (call.is(0, "LPUSHX") || call.is(0, "RPUSHX")))
    return call.reply.integer(0);
  call.show_count(list.size() + call.size() - 2);
  list.push(names_right(call), words_from(call, 2));
  call.notify(1, names_right(call) ? "rpush" : "lpush");
}

void pop(Call& call) {
  if (call.size() > 3) return call.fail_arity();
  const bool has_count = call.size() == 3;
  const size_t wanted = has_count ? call.at_least(2, 0, kNotPositive) : 1;
  List list(call, 1);
  if (list.size() == 0) return has_count ? call.reply.null_array() : call.reply.null();
  const size_t count = std::min(wanted, list.size());
  if (has_count) call.reply.array(count);
  pop_elements(call, list, names_right(call), count);
  if (count > 0) call.notify(1);
}

void pop_first_list(Call& call) {
  const size_t key = first_filled(call, kList, {1, call.size() - 1});
  if (key == 0) return call.reply.null_array();
  List list(call, key);
  call.reply.array(2);
  call.reply.bulk(call[key]);
  pop_elements(call, list, call.is(0, "BRPOP"), 1);
  notify_pop(call, key, call.is(0, "BRPOP"));
}

void lmpop(Call& call) {
  const PopOptions options = PopOptions::of(call, kList);
  const size_t key = first_filled(call, kList, options.keys);
  if (key == 0) return call.reply.null_array();
  List list(call, key);
  const size_t count = std::min(options.count, list.size());
  call.reply.array(2);
  call.reply.bulk(call[key]);
  call.reply.array(count);
  pop_elements(call, list, options.is_from_end, count);
  notify_pop(call, key, options.is_from_end);
}

void lmove(Call& call) {
  const bool from_right = call.size() < 5 || is_right(call, 3);
  const bool to_right = call.size() >= 5 && is_right(call, 4);
  List source(call, 1);
  if (source.size() == 0) return call.reply.null();
  const size_t place = from_right ? source.size() - 1 : 0;
  const auto outermost = source.elements({place, place + 1});
  if (outermost.empty()) return;
  const std::string moved(outermost[0]);
  Key& popped = call.key(1);
  const Key before = popped;
  pop_elements(call, source, from_right, 1);
  List(call, 2).push(to_right, {moved});
  if (call.is_void()) popped = before;
  // A list that is moved onto itself may have been empty in between, and so have lost its expiry.
  if (call[1] == call[2]) popped.state.expires_at_ms = before.state.expires_at_ms;
  call.notify(2, to_right ? "rpush" : "lpush");
  notify_pop(call, 1, from_right);
}

void llen(Call& call) {
  call.show_count(List(call, 1).size());
}

void lindex(Call& call) {
  List list(call, 1);
  const auto found = list.elements(list.size() > 0 ? place_in(call, list.size()) : Range());
  found.empty() ? call.reply.null() : call.show(found[0]);
}

void lset(Call& call) {
  List list(call, 1);
  if (list.size() == 0) return call.fail("ERR no such key");
  const Range place = place_in(call, list.size());
  if (place.size() == 0) return call.fail("ERR index out of range");
  call.reply.simple("OK");
  list.set(place.begin, call[3]);
  call.notify(1);
}

void lrange(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  List list(call, 1);
  const Range range = range_of(first, last, list.size());
  list.expect_reply(range);
  call.reply.array(range.size());
  list.for_each(range, [&](std::string_view element) { call.show(element); });
}

void ltrim(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  List list(call, 1);
  call.reply.simple("OK");
  list.keep_only(range_of(first, last, list.size()));
  call.notify(1);
}

void linsert(Call& call) {
  if (!call.is(2, "BEFORE") && !call.is(2, "AFTER")) return call.fail(kSyntaxError);
  List list(call, 1);
  const std::vector<size_t> pivot = list.find(call[3], {.matches_max = 1});
  if (pivot.empty()) return call.reply.integer(list.size() == 0 ? 0 : -1);
  call.show_count(list.size() + 1);
  list.insert(pivot[0] + (call.is(2, "AFTER") ? 1 : 0), call[4]);
  call.notify(1);
}

void lrem(Call& call) {
  const int64_t count = negatable_at(call, 2);
  List list(call, 1);
  std::vector<size_t> places = list.find(
      call[3], {.from_right = count < 0, .matches_max = all_if_zero(magnitude_of(count))});
  if (count < 0) std::ranges::reverse(places);
  call.show_count(places.size());
  if (places.empty() || call.is_void()) return;
  list.remove(places);
  call.notify(1);
}

void lpos(Call& call) {
  const FindOptions options = FindOptions::of(call);
  const size_t skipped = magnitude_of(options.rank) - 1;
  const size_t wanted = options.count.value_or(1);
  std::vector<size_t> found =
      List(call, 1).find(call[2], {.from_right = options.rank < 0,
                                   .matches_max = wanted == 0 ? SIZE_MAX : skipped + wanted,
                                   .looked_at_max = all_if_zero(options.looked_at_max)});
  found.erase(found.begin(), found.begin() + std::min(skipped, found.size()));
  if (options.count) call.reply.array(found.size());
  if (!options.count && found.empty()) call.reply.null();
  for (const size_t place : found) call.show_count(place);
}

}  // namespace torc::node::commands

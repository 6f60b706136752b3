// The commands on lists. Those at the left end, and RPUSH, do not go through the elements.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/helpers.h"

namespace torc::node::commands {
namespace {

constexpr ValueType kList = ValueType::kList;

bool names_right(const Call& call) {
  return equals_word(call[0].substr(0, 1), "R");
}

bool is_right(Call& call, size_t i) {
  if (!call.is(i, "LEFT") && !call.is(i, "RIGHT")) call.fail(kSyntaxError);
  return call.is(i, "RIGHT");
}

void push_elements(Call& call, size_t key, bool at_right, Elements added) {
  const std::string_view before = call.value(key, kList);
  CollectionWriter list(before.size() + added.front().size() + 4);
  if (at_right) {
    list.add_rest(before);
    list.add(added);
  } else {
    std::ranges::reverse(added);
    list.add(added);
    list.add_rest(before);
  }
  call.store(key, kList, std::move(list));
}

// Shows them, the outermost first. REQUIRES: the list has so many.
void pop_elements(Call& call, size_t key, bool at_right, size_t count) {
  Elements elements = call.elements(key, kList, at_right ? SIZE_MAX : count);
  if (count == 0 || call.failed()) return;
  if (at_right) {
    for (size_t i = 0; i < count; ++i) call.show(elements[elements.size() - 1 - i]);
    elements.resize(elements.size() - count);
    return call.store(key, kList, elements);
  }
  for (const std::string_view element : elements) call.show(element);
  CollectionWriter rest;
  rest.add_rest(call.value(key, kList), elements);
  call.store(key, kList, std::move(rest));
}

// Of the index in word 2; empty if the list has no such element.
Range place_in(Call& call, size_t size) {
  const int64_t index = call.integer(2);
  return range_of(index, index, size);
}

struct FindOptions {
  int64_t rank = 1;
  std::optional<size_t> count{};  // 0: all
  size_t looked_at_max = 0;       // 0: all

  static FindOptions of(Call& call) {
    FindOptions options;
    for (size_t i = 3; i < call.size(); i += 2) {
      if (call.is_option(i, "RANK")) {
        options.rank = call.integer(i + 1);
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

}  // namespace

void push(Call& call) {
  const size_t before = call.count(1, kList);
  if (before == 0 && (call.is(0, "LPUSHX") || call.is(0, "RPUSHX"))) return call.reply.integer(0);
  Elements added;
  for (size_t i = 2; i < call.size(); ++i) added.push_back(call[i]);
  call.show_count(before + added.size());
  push_elements(call, 1, names_right(call), std::move(added));
}

void pop(Call& call) {
  if (call.size() > 3) return call.fail_arity();
  const bool has_count = call.size() == 3;
  const size_t wanted = has_count ? call.at_least(2, 0, kNotPositive) : 1;
  const size_t size = call.count(1, kList);
  if (size == 0) return has_count ? call.reply.null_array() : call.reply.null();
  if (has_count) call.reply.array(std::min(wanted, size));
  pop_elements(call, 1, names_right(call), std::min(wanted, size));
}

void lmpop(Call& call) {
  const PopOptions options = PopOptions::of(call, kList, "LEFT", "RIGHT");
  if (options.key == 0) return call.reply.null_array();
  const size_t count = std::min(options.count, call.count(options.key, kList));
  call.reply.array(2);
  call.reply.bulk(call[options.key]);
  call.reply.array(count);
  pop_elements(call, options.key, options.is_from_end, count);
}

void lmove(Call& call) {
  const bool from_right = call.size() == 3 || is_right(call, 3);
  const bool to_right = call.size() > 3 && is_right(call, 4);
  if (call.count(1, kList) == 0) return call.reply.null();
  const Elements source = call.elements(1, kList);
  if (call.failed()) return;
  const std::string moved(from_right ? source.back() : source.front());
  const Key before = call.key(1);
  Key& popped = call.key(1);
  pop_elements(call, 1, from_right, 1);
  push_elements(call, 2, to_right, {moved});
  if (call.failed()) popped = before;
  // It may have been empty in between.
  if (call[1] == call[2]) popped.state.expires_at_ms = before.state.expires_at_ms;
}

void llen(Call& call) {
  call.show_count(call.count(1, kList));
}

void lindex(Call& call) {
  const size_t size = call.count(1, kList);
  const Range place = size > 0 ? place_in(call, size) : Range();
  const Elements elements = call.elements(1, kList, place.end);
  elements.empty() ? call.reply.null() : call.show(elements.back());
}

void lset(Call& call) {
  Elements elements = call.elements(1, kList);
  if (elements.empty()) return call.fail("ERR no such key");
  const Range place = place_in(call, elements.size());
  if (place.size() == 0) return call.fail("ERR index out of range");
  elements[place.begin] = call[3];
  call.reply.simple("OK");
  call.store(1, kList, elements);
}

void lrange(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  const Range range = range_of(first, last, call.count(1, kList));
  const Elements elements = call.elements(1, kList, range.end);
  call.reply.array(range.size());
  for (size_t i = range.begin; i < elements.size(); ++i) call.show(elements[i]);
}

void ltrim(Call& call) {
  const int64_t first = call.integer(2);
  const int64_t last = call.integer(3);
  const Range range = range_of(first, last, call.count(1, kList));
  const Elements elements = call.elements(1, kList, range.end);
  if (call.failed()) return;
  CollectionWriter kept;
  kept.add(std::span(elements).subspan(range.begin));
  call.reply.simple("OK");
  call.store(1, kList, std::move(kept));
}

void linsert(Call& call) {
  if (!call.is(2, "BEFORE") && !call.is(2, "AFTER")) return call.fail(kSyntaxError);
  Elements elements = call.elements(1, kList);
  const auto pivot = std::ranges::find(elements, call[3]);
  if (pivot == elements.end()) return call.reply.integer(elements.empty() ? 0 : -1);
  elements.insert(call.is(2, "AFTER") ? pivot + 1 : pivot, call[4]);
  call.show_count(elements.size());
  call.store(1, kList, elements);
}

void lrem(Call& call) {
  const int64_t count = call.integer(2);
  Elements elements = call.elements(1, kList);
  if (count < 0) std::ranges::reverse(elements);
  Elements kept;
  size_t removed = 0;
  for (const std::string_view element : elements) {
    if (element == call[3] && (count == 0 || removed < magnitude_of(count))) {
      ++removed;
    } else {
      kept.push_back(element);
    }
  }
  if (count < 0) std::ranges::reverse(kept);
  call.show_count(removed);
  if (removed > 0) call.store(1, kList, kept);
}

void lpos(Call& call) {
  const FindOptions options = FindOptions::of(call);
  const Elements elements = call.elements(1, kList);
  const auto at_most = [&](size_t limit) {
    return limit == 0 ? elements.size() : std::min(limit, elements.size());
  };
  std::vector<size_t> found;
  size_t matches = 0;
  for (size_t i = 0;
       i < at_most(options.looked_at_max) && found.size() < at_most(options.count.value_or(1));
       ++i) {
    const size_t place = options.rank < 0 ? elements.size() - 1 - i : i;
    if (elements[place] == call[2] && ++matches >= magnitude_of(options.rank))
      found.push_back(place);
  }
  if (options.count) call.reply.array(found.size());
  if (!options.count && found.empty()) call.reply.null();
  for (const size_t place : found) call.show_count(place);
}

}  // namespace torc::node::commands

// The commands on the entries of one stream.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node::commands {
namespace {

// The words of XADD before its id, and those of XTRIM.
struct TrimOptions {
  // With ~, entries are trimmed so many at a time, as those of a node are in Redis.
  static constexpr uint64_t kRoughStep = 100;

  std::optional<uint64_t> length_max{};
  std::optional<StreamId> id_min{};
  bool is_rough = false;
  std::optional<uint64_t> limit{};  // 0 sets no limit.
  bool may_create = true;
  size_t end = 2;  // This is the first word behind the options.

  static TrimOptions of(Call& call, bool is_add) {
    TrimOptions options;
    for (size_t& i = options.end; i < call.size() && !call.failed(); ++i) {
      if (call.is_option(i, "MAXLEN") || call.is_option(i, "MINID")) {
        options.read_threshold(call, i);
      } else if (call.is_option(i, "LIMIT")) {
        options.limit = not_negative(call, ++i, "LIMIT");
      } else if (is_add && call.is(i, "NOMKSTREAM")) {
        options.may_create = false;
      } else if (is_add) {
        break;
      } else {
        call.fail(kSyntaxError);
      }
    }
    return options;
  }

  void check(Call& call, bool is_add) const {
    if (!length_max && !id_min && limit > 0)
      call.fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (!length_max && !id_min && !is_add)
      call.fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    if (limit && !is_rough)
      call.fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }

  // Returns how many of the oldest entries must go, counting the entry that is being `added`.
  uint64_t surplus(Stream& stream, std::optional<StreamId> added) const {
    const uint64_t length = stream.head.length + (added ? 1 : 0);
    uint64_t count = length - std::min(length, length_max.value_or(length));
    if (id_min) {
      count = std::min<uint64_t>(stream.places_of({*id_min}).begin, stream.head.length);
      count += added && *added < *id_min ? 1 : 0;
    }
    if (!is_rough) return count;
    if (limit != 0) count = std::min(count, limit.value_or(100 * kRoughStep));
    return count == length ? count : count - count % kRoughStep;
  }

 private:
  static uint64_t not_negative(Call& call, size_t i, const std::string& option) {
    const int64_t number = call.integer(i);
    if (number < 0) call.fail("ERR The " + option + " argument must be >= 0.");
    return static_cast<uint64_t>(number);
  }

  void read_threshold(Call& call, size_t& i) {
    if (length_max || id_min)
      call.fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    const bool is_length = call.is(i++, "MAXLEN");
    is_rough = call.is_option(i, "~");
    if (is_rough || call.is_option(i, "=")) ++i;
    if (is_length) {
      length_max = not_negative(call, i, "MAXLEN");
    } else {
      id_min = id_at(call, i);
    }
  }
};

// The id of XADD, as far as it is given.
struct WantedId {
  std::optional<uint64_t> ms{};
  std::optional<uint64_t> sequence{};

  static WantedId of(Call& call, size_t i) {
    if (i >= call.size() || call[i] == "*") return {};
    const std::string_view text = call[i];
    const bool is_open = text.ends_with("-*") && text.find('-') == text.size() - 2;
    const auto id = parse_stream_id(text.substr(0, text.size() - (is_open ? 2 : 0)));
    if (!id) call.fail(kInvalidId);
    if (!id) return {};
    return {id->ms, is_open ? std::nullopt : std::optional(id->sequence)};
  }

  // Returns the id for the entry after `last`. REQUIRES: `last` is not the highest id.
  StreamId behind(Call& call, StreamId last) const {
    if (!ms) return std::max(StreamId{call.now_ms(), 0}, *last.next());
    return {*ms, sequence.value_or(*ms == last.ms ? last.sequence + 1 : 0)};
  }
};

}  // namespace

void xadd(Call& call) {
  const TrimOptions options = TrimOptions::of(call, true);
  const WantedId wanted = WantedId::of(call, options.end);
  options.check(call, true);
  const size_t first_field = options.end + 1;
  if (first_field >= call.size() || (call.size() - first_field) % 2 != 0) return call.fail_arity();
  if (wanted.ms == 0 && wanted.sequence == 0)
    call.fail("ERR The ID specified in XADD must be greater than 0-0");
  Stream stream(call, 1);
  if (!stream.exists() && !options.may_create) return call.reply.null();
  if (stream.head.last_id == StreamId::highest())
    return call.fail("ERR The stream has exhausted the last possible ID, unable to add more items");
  const StreamId id = wanted.behind(call, stream.head.last_id);
  if (id <= stream.head.last_id) {
    return call.fail(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  call.reply.bulk(id.text());
  const uint64_t surplus = options.surplus(stream, id);
  const bool is_kept = surplus <= stream.head.length;
  stream.drop_oldest(std::min(surplus, stream.head.length));
  if (is_kept) stream.append(id, words_from(call, first_field));
  stream.head.last_id = id;
  ++stream.head.entries_added;
  stream.offer(1);
  stream.store();
  call.notify(1);
  if (surplus > 0) call.notify(1, "xtrim");
}

void xtrim(Call& call) {
  const TrimOptions options = TrimOptions::of(call, false);
  options.check(call, false);
  Stream stream(call, 1);
  const uint64_t surplus = options.surplus(stream, std::nullopt);
  call.show_count(surplus);
  if (surplus == 0) return;
  stream.drop_oldest(surplus);
  stream.store();
  call.notify(1);
}

void xdel(Call& call) {
  Stream stream(call, 1);
  if (!stream.exists()) return call.reply.integer(0);
  size_t count = 0;
  for (size_t i = 2; i < call.size(); ++i) count += stream.erase_entry(id_at(call, i));
  call.show_count(count);
  stream.store();
  if (count > 0) call.notify(1);
}

void xlen(Call& call) {
  call.show_count(Stream(call, 1).head.length);
}

void xrange(Call& call) {
  const bool is_reverse = call.is(0, "XREVRANGE");
  const IdRange ids{lower_bound_at(call, is_reverse ? 3 : 2),
                    upper_bound_at(call, is_reverse ? 2 : 3)};
  size_t count = SIZE_MAX;
  for (size_t i = 4; i < call.size(); i += 2) {
    if (!call.is_option(i, "COUNT")) return call.fail(kSyntaxError);
    count = static_cast<size_t>(std::max<int64_t>(call.integer(i + 1), 0));
  }
  Stream stream(call, 1);
  if (stream.exists() && count == 0) return call.reply.null_array();
  const Range all = stream.places_of(ids);
  count = std::min(count, all.size());
  stream.expect_entries(count);
  std::vector<StreamEntry> found = stream.entries_in(
      is_reverse ? Range{all.end - count, all.end} : Range{all.begin, all.begin + count});
  if (is_reverse) std::ranges::reverse(found);
  show_entries(call, found);
}

void xsetid(Call& call) {
  const std::string smaller = "ERR The ID specified in XSETID is smaller than ";
  const StreamId id = id_at(call, 2);
  std::optional<uint64_t> added;
  StreamId deleted;
  for (size_t i = 3; i < call.size(); i += 2) {
    if (call.is_option(i, "ENTRIESADDED")) {
      const int64_t number = call.integer(i + 1);
      if (number < 0) call.fail("ERR entries_added must be positive");
      added = static_cast<uint64_t>(number);
    } else if (call.is_option(i, "MAXDELETEDID")) {
      deleted = id_at(call, i + 1);
      if (id < deleted) call.fail(smaller + "the provided max_deleted_entry_id");
    } else {
      call.fail(kSyntaxError);
    }
  }
  Stream stream(call, 1);
  storage::StreamHead& head = stream.head;
  if (!stream.exists()) return call.fail("ERR no such key");
  if (stream.places_behind(id).size() > 0) call.fail(smaller + "the target stream top item");
  if (added && *added < head.length)
    call.fail("ERR The entries_added specified in XSETID is smaller than the target stream length");
  head.last_id = id;
  head.entries_added = added.value_or(head.entries_added);
  if (deleted != StreamId()) head.max_deleted_id = deleted;
  call.reply.simple("OK");
  stream.store();
  call.notify(1);
}

}  // namespace torc::node::commands

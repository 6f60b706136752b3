// DUMP and RESTORE, which convert a value of any type to and from Redis's own format (daemon/rdb).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/values/expiry.h"
#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/dictionary.h"
#include "daemon/node/values/types/list.h"
#include "daemon/node/values/types/sorted_set.h"
#include "daemon/node/values/types/stream.h"
#include "daemon/node/values/types/string_value.h"
#include "daemon/rdb/value_reader.h"
#include "daemon/rdb/writer.h"
#include "storage/common/fixed_bytes.h"

namespace torc::node::commands {
namespace {

void dump_stream(Call& call, std::string& out) {
  Stream stream(call, 1);
  call.expect_listing(0, StoredCollection::stored_bytes(call, 1));
  rdb::StreamWriter writer;
  writer.on_head(stream.head);
  const std::vector<StreamEntry> entries = stream.entries_in({0, stream.head.length});
  for (const auto& [name, group] : stream.groups()) {
    writer.on_group(name, group);
    for (const auto& [consumer, seen_ms] : stream.consumers(name))
      writer.on_consumer(name, consumer, seen_ms);
    for (const auto& [id, pending] : stream.pending_in({name}, stream.pending_ranks({name})))
      writer.on_pending(name, id, pending);
  }
  if (call.is_void()) return;
  for (const StreamEntry& entry : entries) {
    const std::optional<Elements> fields = storage::decode_collection(entry.fields);
    if (!fields) return call.fail(kDamagedCollection);
    writer.on_entry(entry.id, *fields);
  }
  writer.append_to(out);
}

void dump_collection(Call& call, ValueType type, std::string& out, uint16_t& version) {
  const auto begin = [&](StoredCollection& collection) {
    collection.expect_reply(collection.all());
    rdb::append_length(out, collection.size());
    return collection.all();
  };
  const auto add = [&](const rdb::Element& element) { rdb::append_element(out, type, element); };
  if (type == ValueType::kList) {
    List list(call, 1);
    list.for_each(begin(list), [&](std::string_view value) { add({.value = value}); });
  } else if (type == kSortedSet) {
    SortedSet set(call, 1);
    set.for_each(begin(set),
                 [&](const ScoredMember& one) { add({.name = one.name, .score = one.score}); });
  } else {
    Dictionary names(call, 1, type);
    begin(names);
    if (names.lifetimes().count == names.lifetimes().ended)
      return names.for_each(
          [&](std::string_view name, std::string_view value) { add({name, value}); });
    out.front() = static_cast<char>(rdb::Code::kValkeyHashWithLifetimes);
    version = rdb::kFirstValkeyVersion;
    names.for_each_field([&](std::string_view name, storage::HashField field) {
      add({name, field.value});
      rdb::append_field_expiry(out, field.expiry_ms);
    });
  }
}

// Restorer makes the value of a payload. A few bytes of a payload can unpack to very many, so it
// counts the unpacked bytes, as memory and as work.
class Restorer final : public storage::StreamVisitor {
 public:
  explicit Restorer(Call& call) : call_(call) {}

  void store(const rdb::Payload& payload) {
    rdb::Input input(payload.value, [this](size_t bytes) { return grow(unpacked_bytes_, bytes); });
    input.version = payload.version;
    const auto code = rdb::code_in(input.fixed<uint8_t>(), input.version);
    type_ = rdb::type_of(code).value_or(type_);
    const std::string flaw =
        rdb::read_value(input, code, [this](const rdb::Element& one) { add(one); }, *this);
    if (input.failed()) return reject(input.error());
    if (!flaw.empty()) return call_.fail("ERR " + flaw);
    if (input.offset() != payload.value.size()) return reject("more follows the value");
    if (parts_.empty()) return reject("the collection is empty");
    if (!call_.spend(work_to_sort(count_))) return;
    const std::string flat = parts_.take();
    Elements parts = *storage::decode_collection(flat);
    if (type_ == ValueType::kString) return store_string(parts.front());
    type_ == ValueType::kStream ? store_stream(parts) : store_collection(std::move(parts));
  }

  void on_group(std::string_view name, const StreamGroup& group) override {
    check_size("the name of a group", name.size(), Stream::kNameBytesMax);
    add_pair(storage::stream_keys::groups().append(name), storage::stream_value(group));
  }
  void on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) override {
    check_size("the name of a consumer", name.size(), Stream::kNameBytesMax);
    add_pair(storage::stream_keys::consumers(group).append(name), storage::stream_value(seen_ms));
  }
  void on_pending(std::string_view group, StreamId id, const PendingEntry& pending) override {
    namespace keys = storage::stream_keys;
    add_pair(keys::with_id(keys::pending(group), id), pending.encode());
    add_pair(keys::with_id(keys::owned(group, pending.consumer), id), {});
  }
  void on_entry(StreamId id, const Elements& fields) override {
    CollectionWriter list;
    list.add(fields);
    const std::string value = list.take();
    check_size("an element", value.size(), storage::kElementBytesMax);
    add_pair(storage::stream_keys::entry(id), value);
  }
  void on_head(const storage::StreamHead& head) override {
    add_pair(storage::stream_keys::head(), storage::stream_value(head));
  }
  Status end_batch() override { return {}; }

 private:
  static constexpr const char* kNameTwice = "a name occurs twice";

  void reject(const std::string& why) { call_.fail("ERR Bad data format: " + why); }

  void check_size(const char* what, size_t bytes, size_t bytes_max) {
    if (bytes <= bytes_max) return;
    call_.fail(std::string("TOOBIG ") + what + " has " + std::to_string(bytes) +
               " bytes, at most " + std::to_string(bytes_max));
  }

  bool grow(size_t& total, size_t bytes) {
    constexpr size_t kUnpackedBytesMax = 64 << 20;
    constexpr uint64_t kWorkPerString = 8;
    total += bytes;
    if (total > kUnpackedBytesMax) call_.fail("TOOBIG the payload unpacks to more than 64 MiB");
    call_.limit_work();
    // The elements are in memory three times: as they arrive, sorted, and as the value.
    call_.reserve(unpacked_bytes_ + 3 * made_bytes_);
    return call_.spend(kWorkPerString + bytes / 4);
  }

  bool has_room(size_t bytes) { return call_.may_collect(++count_) && grow(made_bytes_, bytes); }

  void add_pair(std::string_view first, std::string_view second) {
    if (!has_room(first.size() + second.size())) return;
    parts_.add(first);
    parts_.add(second);
  }

  void add(const rdb::Element& element) {
    const auto& [name, value, score, expiry_ms] = element;
    check_size("a field or member", name.size(), storage::kNameBytesMax);
    if (type_ != ValueType::kString)
      check_size("an element", name.size() + value.size(), storage::kElementBytesMax);
    if (type_ == ValueType::kHash) {
      // A lifetime's two entries take this much beside the name in each.
      constexpr size_t kLifetimeBytes = 64;
      has_lifetimes_ |= expiry_ms != 0;
      if (expiry_ms == 0 || grow(made_bytes_, kLifetimeBytes + 2 * name.size()))
        add_pair(name, value);
      if (!call_.failed()) storage::append_fixed(expiries_, expiry_ms);
      return;
    }
    if (!has_room(name.size() + value.size())) return;
    if (type_ == kSortedSet) return parts_.add(score + 0.0, name);  // Adding 0 turns -0 into 0.
    parts_.add(type_ == ValueType::kSet ? name : value);
  }

  void store_string(std::string_view bytes) {
    if (bytes.size() <= kValueBytesMax) return call_.put(1, {std::string(bytes)});
    storage::paged_string::Writer root(bytes.size(), call_.keyspace.limits);
    root.add({0, bytes});
    call_.put(1, {root.take(bytes.size()), 0, ValueType::kPagedString});
  }

  void store_collection(Elements parts) {
    if (type_ == ValueType::kList) return call_.store(1, type_, parts);
    Elements names;
    for (size_t i = 0; i < parts.size(); i += type_ == ValueType::kHash ? 2 : 1)
      names.push_back(parts[i].substr(type_ == kSortedSet ? sizeof(double) : 0));
    std::ranges::sort(names, storage::precedes_in_set);
    if (std::ranges::adjacent_find(names) != names.end()) return reject(kNameTwice);
    if (type_ == kSortedSet) {
      std::ranges::sort(parts, [](std::string_view a, std::string_view b) {
        return *ScoredMember::of(a) < *ScoredMember::of(b);
      });
    }
    if (has_lifetimes_) return store_with_lifetimes(parts);
    call_.store(1, type_, type_ == ValueType::kSet ? names : parts);
  }

  void store_with_lifetimes(const Elements& parts) {
    constexpr uint64_t kWorkPerPart = 20;
    if (!call_.spend(kWorkPerPart * parts.size())) return;
    CollectionWriter flat;
    flat.add(parts);
    flat.add(expiries_);
    Keyspace& keyspace = call_.keyspace;
    keyspace.has_read_time = true;
    auto root = storage::root_with_lifetimes(flat.take(), keyspace.now_ms, keyspace.limits);
    call_.put(1, root ? KeyState{std::move(root), 0, type_} : KeyState());
  }

  void store_stream(const Elements& parts) {
    using storage::tree::Entry;
    std::vector<Entry> entries;
    entries.reserve(parts.size() / 2);
    for (size_t i = 0; i < parts.size(); i += 2) entries.push_back({parts[i], parts[i + 1]});
    std::ranges::sort(entries, {}, &Entry::key);
    if (std::ranges::adjacent_find(entries, {}, &Entry::key) != entries.end())
      return reject(kNameTwice);
    call_.put(1, {storage::tree::fresh_root(entries, call_.keyspace.limits), 0, type_});
    call_.key(1).new_entries = entries.size();
  }

  Call& call_;
  ValueType type_ = ValueType::kString;
  // This has the elements of a flat value in any order, or the keys and values of a stream's tree.
  CollectionWriter parts_;
  std::string expiries_;  // This has the expiry of each field of a hash.
  bool has_lifetimes_ = false;
  size_t count_ = 0;
  size_t unpacked_bytes_ = 0;
  size_t made_bytes_ = 0;
};

struct RestoreOptions {
  bool replaces = false;
  bool is_absolute = false;
};

// IDLETIME and FREQ serve eviction, so they are only checked.
RestoreOptions restore_options(Call& call) {
  constexpr const char* kBadFrequency = "ERR Invalid FREQ value, must be >= 0 and <= 255";
  RestoreOptions options;
  bool has_idle_time = false;
  bool has_frequency = false;
  for (size_t i = 4; i < call.size(); ++i) {
    if (call.is(i, "REPLACE")) {
      options.replaces = true;
    } else if (call.is(i, "ABSTTL")) {
      options.is_absolute = true;
    } else if (call.is_option(i, "IDLETIME") && !has_frequency) {
      has_idle_time = true;
      if (call.integer(++i) < 0) call.fail("ERR Invalid IDLETIME value, must be >= 0");
    } else if (call.is_option(i, "FREQ") && !has_idle_time) {
      has_frequency = true;
      if (!std::in_range<uint8_t>(call.integer(++i))) call.fail(kBadFrequency);
    } else {
      call.fail(kSyntaxError);
    }
  }
  return options;
}

}  // namespace

void dump(Call& call) {
  call.reveal();
  if (!call.exists(1)) return call.reply.null();
  const ValueType type = shown_type(call.key(1).state.type);
  std::string payload(1, rdb::code_of(type));
  uint16_t version = rdb::kPlainVersion;
  if (type == ValueType::kStream) {
    version = rdb::kStreamVersion;
    dump_stream(call, payload);
  } else if (storage::is_collection(type)) {
    dump_collection(call, type, payload, version);
  } else if (StringValue string(call, 1); call.spend(string.size() / kBytesPerWork)) {
    rdb::append_string(payload, string.view(string.all()));
  }
  if (call.is_void()) return;
  rdb::seal_payload(payload, version);
  call.show(payload);
}

void restore(Call& call) {
  const RestoreOptions options = restore_options(call);
  if (!options.replaces && call.exists(1)) call.fail("BUSYKEY Target key name already exists.");
  const int64_t ms = call.integer(2);
  if (ms < 0) call.fail("ERR Invalid TTL value, must be >= 0");
  if (ms > kExpiryMsMax && !options.is_absolute)
    call.fail("ERR invalid expire time in 'restore' command");
  if (!call.spend(call[3].size() / kBytesPerWork)) return;
  const std::optional<rdb::Payload> payload = rdb::open_payload(call[3]);
  if (!payload) return call.fail("ERR DUMP payload version or checksum are wrong");
  Restorer(call).store(*payload);
  if (call.is_void()) return;
  Expiry expiry;
  if (ms > 0) (options.is_absolute ? expiry.at_ms : expiry.in_ms) = ms;
  call.key(1).state.expires_at_ms = 0;
  if (call.exists(1)) set_expiry(call.key(1), expiry, call.keyspace);
  call.key(1).was_there &= !call.exists(1);  // Valkey notifies the key as new in any case.
  call.notify_stored(1, "restore");
  call.reply.simple("OK");
}

}  // namespace torc::node::commands

#include "tests/sim/history.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace torc::sim {

namespace {

std::string to_string(storage::Version version) {
  if (!version) return "never written";
  return std::to_string(version.hlc >> 16) + "." + std::to_string(version.hlc & 0xffff) + "@" +
         version.node.to_string();
}

std::string describe_state(storage::Version version, storage::Version expiry, bool expired) {
  return to_string(version) + (expiry ? ", to expire by " + to_string(expiry) : "") +
         (expired ? ", expired" : "");
}

}  // namespace

History::OperationId History::begin(Kind kind, std::string_view key) {
  auto known = keys_.find(key);
  if (known == keys_.end()) {
    known = keys_.emplace(std::string(key), Key{}).first;
    known->second.name = key;
  }
  Key& state = known->second;
  operations_.push_back({kind, &state, state.newest, state.newest_from});
  return operations_.size() - 1;
}

History::OperationId History::begin_put(std::string_view key, std::string_view value,
                                        bool expires) {
  const OperationId id = begin(Kind::kPut, key);
  operations_[id].expires = expires;
  operations_[id].key->open_ends += expires;
  const bool fresh = writers_.emplace(std::string(value), id).second;
  assert(fresh);
  (void)fresh;
  return id;
}

History::OperationId History::begin_delete(std::string_view key) {
  const OperationId id = begin(Kind::kDelete, key);
  ++operations_[id].key->open_ends;
  return id;
}

History::OperationId History::begin_get(std::string_view key) {
  return begin(Kind::kGet, key);
}

History::OperationId History::begin_expire(std::string_view key) {
  const OperationId id = begin(Kind::kExpire, key);
  operations_[id].key->has_expires = true;
  return id;
}

void History::acknowledge_expiry(OperationId id, storage::Version version) {
  assert(operations_[id].kind == Kind::kExpire);
  see(id, {operations_[id].expiry_of, version});
}

void History::acknowledge(OperationId id, storage::Version version) {
  const Operation& operation = operations_[id];
  assert(operation.kind == Kind::kPut || operation.kind == Kind::kDelete);
  if (!version) return fail(describe(id) + " was acknowledged without a version");
  if (version == operation.floor.version) {
    return fail(describe(id) + " was acknowledged as " + to_string(version) +
                ", which existed before it began");
  }
  const bool tombstone = operation.kind == Kind::kDelete;
  if (tombstone || operation.expires) --operation.key->open_ends;
  see(id, {version, {}}, {tombstone, tombstone ? kNoWriter : id});
}

void History::acknowledge_collapsed(OperationId id, storage::Version version) {
  const Operation& operation = operations_[id];
  if (operation.kind != Kind::kPut || version <= operation.floor.version)
    return fail(describe(id) + " was collapsed into " + to_string(version) + ", not a later put");
  operation.key->open_ends -= operation.expires;
  refuse(id);
  see(id, {version, {}});
}

void History::refuse(OperationId id) {
  assert(operations_[id].kind != Kind::kGet);
  operations_[id].refused = true;
  if (operations_[id].was_read) fail(describe(id) + " was refused after its value had been read");
}

void History::found(OperationId id, storage::Version version, std::string_view value,
                    storage::Version expiry) {
  const OperationId writer = find_writer(id, version, value);
  if (writer != kNoWriter) see(id, {version, expiry}, {false, writer});
}

void History::expired(OperationId id, storage::Version version, std::string_view value,
                      storage::Version expiry) {
  const OperationId writer = find_writer(id, version, value);
  if (writer == kNoWriter) return;
  const bool by_put = expiry == version;
  if (by_put ? !operations_[writer].expires : !operations_[writer].key->has_expires) {
    return fail(describe(id) + " found expired what was put to stay");
  }
  see(id, {version, expiry, true}, {false, writer});
}

void History::shed(OperationId id, storage::Version version, storage::Version expiry) {
  const Key& key = *operations_[id].key;
  // An unknown version is of a put that has got no answer.
  if (key.contents.contains(version) && !may_expire(key, {version, expiry}))
    return fail(describe(id) + " found shed what was put to stay");
  see(id, {version, expiry, true});
}

History::OperationId History::find_writer(OperationId get, storage::Version version,
                                          std::string_view value) {
  assert(operations_[get].kind == Kind::kGet);
  if (!version) {
    fail(describe(get) + " found a value without a version");
    return kNoWriter;
  }
  const auto writer = writers_.find(std::string(value));
  if (writer == writers_.end() || operations_[writer->second].key != operations_[get].key) {
    fail(describe(get) + " found a value that was never put there: '" +
         std::string(value.substr(0, 40)) + "'");
    return kNoWriter;
  }
  Operation& put = operations_[writer->second];
  put.was_read = true;
  if (put.refused) {
    fail(describe(get) + " found a value whose put was refused");
    return kNoWriter;
  }
  return writer->second;
}

void History::absent(OperationId id, storage::Version version) {
  assert(operations_[id].kind == Kind::kGet);
  if (!version && operations_[id].floor.version) return purged(id);
  see(id, {version, {}}, {true, kNoWriter});
}

void History::purged(OperationId id) {
  const Key& key = *operations_[id].key;
  const State& floor = operations_[id].floor;
  // What was purged may be newer than what was known when the get began, and older than what is
  // now.
  const bool has_ended = std::any_of(
      key.contents.upper_bound(floor.version), key.contents.end(), [&](const auto& seen) {
        return seen.second.tombstone || operations_[seen.second.writer].expires;
      });
  if (key.open_ends > 0 || is_deleted(key, floor) || has_ended) return;
  if (may_expire(key, floor)) return see(id, {floor.version, floor.expiry, true});
  fail(describe(id) + " found nothing where a value had been put to stay");
}

bool History::is_deleted(const Key& key, const State& state) {
  const auto content = key.contents.find(state.version);
  return content != key.contents.end() && content->second.tombstone;
}

bool History::may_expire(const Key& key, const State& state) const {
  const auto content = key.contents.find(state.version);
  return key.has_expires || (content != key.contents.end() && !content->second.tombstone &&
                             operations_[content->second.writer].expires);
}

void History::see(OperationId id, const State& state, const Content& content) {
  see(id, state);
  if (!state.version) return;
  const auto [known, fresh] = operations_[id].key->contents.emplace(state.version, content);
  if (!fresh &&
      (known->second.tombstone != content.tombstone || known->second.writer != content.writer)) {
    fail(describe(id) + " shows " + to_string(state.version) + " as another value than before");
  }
}

void History::see(OperationId id, const State& state) {
  const Operation& operation = operations_[id];
  Key& key = *operation.key;
  const State& floor = operation.floor;
  if (state < floor) {
    return fail(describe(id) + " ended with " +
                describe_state(state.version, state.expiry, state.expired) + ", but " +
                describe(operation.floor_from) + " had ended with " +
                describe_state(floor.version, floor.expiry, floor.expired) + " before it began");
  }
  if (state > key.newest) {
    key.newest = state;
    key.newest_from = id;
  }
}

std::string History::describe(OperationId id) const {
  static constexpr const char* kNames[] = {"put", "delete", "get", "expire"};
  const Operation& operation = operations_[id];
  return std::string(kNames[static_cast<size_t>(operation.kind)]) + " #" + std::to_string(id) +
         " of '" + operation.key->name + "'";
}

void History::fail(std::string violation) {
  if (violation_.empty()) violation_ = std::move(violation);
}

std::vector<std::string> History::keys() const {
  std::vector<std::string> result;
  for (const auto& [name, key] : keys_) result.push_back(name);
  return result;
}

storage::Version History::newest(std::string_view key) const {
  const auto known = keys_.find(key);
  return known == keys_.end() ? storage::Version{} : known->second.newest.version;
}

}  // namespace torc::sim

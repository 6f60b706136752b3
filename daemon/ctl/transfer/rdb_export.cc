#include "daemon/ctl/transfer/rdb_export.h"

#include <xxhash.h>

#include <algorithm>
#include <cstdlib>

#include "daemon/ctl/files.h"
#include "daemon/ctl/transfer/stream_builder.h"
#include "daemon/input/number.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

std::pair<uint64_t, uint64_t> fingerprint_of(std::string_view name, uint64_t seed = 0) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(name.data(), name.size(), seed);
  return {hash.high64, hash.low64};
}

}  // namespace

Outcome RdbExport::add(const KeyPiece& piece) {
  if (piece.type == "library") {
    std::string bytes;
    rdb::append_library(bytes, piece.commands.front().back());
    return write(bytes);
  }
  if (piece.is_first) value_ = {};
  if (piece.is_abandoned) return {};
  const rdb::ValueType type = *storage::type_named(piece.type);
  value_.expires_at_ms = piece.expires_at_ms;
  for (const Words& command : piece.commands)
    type == rdb::ValueType::kStream ? add_to_stream(command) : add_elements(type, command);
  return piece.is_last ? write_key(piece, type) : Outcome();
}

void RdbExport::add_elements(rdb::ValueType type, const Words& command) {
  using enum rdb::ValueType;
  if (command.front() == "SETRANGE") {  // in the order of their offsets
    value_.elements.resize(input::to_number<size_t>(command[2]).value_or(0));
    value_.elements.append(command[3]);
    return;
  }
  if (type == kString) {
    if (command.size() > 3) value_.expires_at_ms = input::to_number<long long>(command.back());
    value_.elements = command[2];
    return;
  }
  const size_t stride = type == kHash || type == kSortedSet ? 2 : 1;
  const bool is_timed = command.front() == kTimedFieldCommand;
  const uint64_t expiry_ms =
      is_timed ? input::to_number<uint64_t>(command[kFieldExpiryPosition]).value_or(1) : 0;
  for (size_t i = is_timed ? kTimedFieldPosition : 2; i < command.size(); i += stride) {
    rdb::Element element{command[i], command[i + stride - 1]};
    if (type == kSortedSet)
      element = {.name = command[i + 1], .score = std::strtod(command[i].c_str(), nullptr)};
    if (type != kList && !value_.names.insert(fingerprint_of(element.name)).second) continue;
    rdb::append_element(value_.elements, type, element);
    if (type == kHash) value_.fields.emplace_back(value_.elements.size(), expiry_ms);
    ++value_.count;
  }
}

bool RdbExport::insert_expiries() {
  if (std::ranges::all_of(value_.fields, [](const auto& field) { return field.second == 0; }))
    return false;
  const std::string plain = std::exchange(value_.elements, {});
  for (size_t begin = 0; const auto& [end, expiry_ms] : value_.fields) {
    value_.elements.append(plain, begin, end - begin);
    rdb::append_field_expiry(value_.elements, expiry_ms);
    begin = end;
  }
  return true;
}

// The commands are those of a StreamBuilder. Its placeholders are left out.
void RdbExport::add_to_stream(const Words& command) {
  const auto id = [&](size_t i) { return stream_id_in(command[i]); };
  const auto number = [&](size_t i) { return input::to_number<int64_t>(command[i]).value_or(0); };
  const std::string& name = command.front();
  if (name == "XADD" && command[2] != "MAXLEN") {
    value_.stream.on_entry(id(2), WordViews(command.begin() + 3, command.end()));
  } else if (name == "XSETID") {
    if (command.size() > 3)
      value_.head = {.entries_added = static_cast<uint64_t>(number(4)), .max_deleted_id = id(6)};
    value_.head.last_id = id(2);
    value_.stream.on_head(value_.head);
  } else if (name == "XGROUP" && command[1] == "SETID") {
    value_.stream.on_group(command[3], {id(4), number(6)});
  } else if (name == "XCLAIM") {
    const auto at_ms = static_cast<uint64_t>(number(kClaimTimePosition));
    if (command.size() == kClaimTimePosition + 1)
      return value_.stream.on_consumer(command[2], command[3], at_ms);
    const auto count = static_cast<uint64_t>(number(kClaimTimePosition + 2));
    value_.stream.on_pending(command[2], id(5), {at_ms, count, command[3]});
  }
}

Outcome RdbExport::write_key(const KeyPiece& last, rdb::ValueType type) {
  const bool is_counted = type != rdb::ValueType::kString && type != rdb::ValueType::kStream;
  if (is_counted && value_.count == 0) return {};
  if (!keys_.insert(fingerprint_of(last.key, last.database)).second) return {};
  std::string head;
  if (std::exchange(database_, last.database) != last.database) {
    storage::append_fixed(head, rdb::Opcode::kDatabase);
    rdb::append_length(head, last.database);
  }
  if (value_.expires_at_ms) {
    storage::append_fixed(head, rdb::Opcode::kExpiry);
    storage::append_fixed(head, *value_.expires_at_ms);
  }
  const bool is_timed = insert_expiries();
  head += is_timed ? static_cast<char>(rdb::Code::kValkeyHashWithLifetimes) : rdb::code_of(type);
  if (is_timed && !std::exchange(needs_valkey_, true)) {
    print("only Valkey 9 loads the file: fields have lifetimes, as in " +
              key_text(last.key, last.database) + "\n",
          stderr);
  }
  rdb::append_string(head, last.key);
  if (is_counted) rdb::append_length(head, value_.count);
  if (type == rdb::ValueType::kString) rdb::append_length(head, value_.elements.size());
  if (type == rdb::ValueType::kStream) value_.stream.append_to(value_.elements);
  if (value_.stream.has_padding()) {
    print("Valkey 9.1.0 and Redis 8.8.0 have a bug that makes them crash when they read " +
              key_text(last.key, last.database) + "\n",
          stderr);
  }
  return write(head).and_then([this] { return write(value_.elements); });
}

Outcome RdbExport::finish() {
  std::string end;
  storage::append_fixed(end, rdb::Opcode::kEnd);
  storage::append_fixed(end, rdb::checksum_of(end, needs_valkey_ ? valkey_checksum_ : checksum_));
  // The end comes last, so that no server takes the file with the wrong head.
  if (needs_valkey_) {
    if (Outcome written = file_.overwrite_start(rdb::kValkeyFileHead); !written) return written;
  }
  return file_.append(end);
}

Outcome RdbExport::write(std::string_view bytes) {
  checksum_ = rdb::checksum_of(bytes, checksum_);
  valkey_checksum_ = rdb::checksum_of(bytes, valkey_checksum_);
  return file_.append(bytes);
}

}  // namespace torc::ctl

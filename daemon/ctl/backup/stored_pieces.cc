#include "daemon/ctl/backup/stored_pieces.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "daemon/ctl/backup/stored_pages.h"
#include "daemon/ctl/transfer/stream_builder.h"

#include "storage/types/field_lifetimes.h"
#include "storage/types/paged_string.h"
#include "storage/types/stream.h"

namespace torc::ctl {
namespace {

namespace paged_string = storage::paged_string;

class StoredStream final : public VisitedStream {
 public:
  StoredStream(std::string_view key, PieceCutter& cutter, std::function<Status(Outcome)> end_batch)
      : VisitedStream(key, cutter), end_batch_(std::move(end_batch)) {}

  Status end_batch() override { return end_batch_(outcome()); }

 private:
  const std::function<Status(Outcome)> end_batch_;
};

KeyPiece head_of(const BackupKey& key) {
  KeyPiece head{
      .database = key.database, .key = std::string(key.key), .type = std::string(key.type_name())};
  if (key.gone_at_ms != 0) head.gone_at_ms = static_cast<long long>(key.gone_at_ms);
  return head;
}

// What TORC.SET takes as the key's value; nullopt if the key is too large for that.
std::optional<std::string> encoded_value_of(const BackupKey& key) {
  const std::string& value = key.values.front();
  if (key.type == storage::ValueType::kString) return value;
  if (!storage::is_root(value))
    return value.size() <= kPieceBytesMax ? std::optional(value) : std::nullopt;
  StoredPages pages(key.stores, key.partition);
  auto flat = storage::flat_of(key.type, key.stored_key(), value, pages, kPieceBytesMax);
  if (flat && storage::carries_lifetimes(key.type, *flat))
    storage::shift_lifetimes(*flat, -static_cast<int64_t>(key.lead_ms));
  return flat;
}

}  // namespace

Outcome give_encoded(const BackupKey& key, const KeySink& sink) {
  const bool is_plain = !key.is_script && !key.is_causal && !is_staging_key(key.key);
  std::optional<std::string> value = is_plain ? encoded_value_of(key) : std::nullopt;
  if (!value) return give_stored(key, sink);
  KeyPiece piece = head_of(key);
  piece.is_encoded = true;
  Words& command = piece.commands.emplace_back(Words{"TORC.SET", piece.key, {}});
  command.back() = *std::move(value);
  if (key.type != storage::ValueType::kString) command.insert(command.end(), {"TYPE", piece.type});
  if (key.expires_at_ms != 0)
    command.insert(command.end(), {"PXAT", std::to_string(key.expires_at_ms)});
  return sink(std::move(piece));
}

Outcome give_stored(const BackupKey& key, const KeySink& sink) {
  if (key.is_library) return sink(library_piece(key.values.front()));
  if (key.is_script) return sink(script_piece(key.values.front()));
  std::optional<long long> at_ms;
  if (key.expires_at_ms != 0) at_ms = static_cast<long long>(key.expires_at_ms);
  KeyPiece head = head_of(key);
  head.is_in_parts = key.type == storage::ValueType::kPagedString;
  if (is_staging_key(head.key)) return PieceCutter(std::move(head), sink).abandon(kIsStagingKey);
  if (!head.is_compound()) return give_key(std::move(head), key.values, at_ms, sink);

  PieceCutter cutter(std::move(head), sink);
  StoredPages pages(key.stores, key.partition);
  Outcome given;
  const auto end_batch = [&](Outcome outcome) {
    given = std::move(outcome);
    pages.forget();
    return given ? Status() : Status(StatusCode::kIoError, given.error());
  };
  const auto give_elements = [&](Words elements) {
    return end_batch(cutter.add_elements(elements));
  };
  const auto give_fields = [&](Words elements, std::span<const uint64_t> expiries) {
    std::vector<uint64_t> by_clocks;
    for (const uint64_t ms : expiries) by_clocks.push_back(without_lead(ms, key.lead_ms));
    return end_batch(cutter.add_elements(elements, by_clocks));
  };
  StoredStream stream(key.key, cutter, end_batch);
  const std::string stored = key.stored_key();
  const auto give_chunks = [&](std::span<const paged_string::Extent> chunks) {
    Outcome added;
    for (const auto& [offset, bytes] : chunks)
      added = added ? cutter.add_bytes(offset, bytes) : added;
    return end_batch(std::move(added));
  };
  const auto walk_string = [&]() -> Status {
    const std::optional<size_t> size = paged_string::size_of(stored, key.values.front(), pages);
    Status status = paged_string::walk(stored, key.values.front(), pages, give_chunks);
    if (!status.ok()) return status;
    return size ? end_batch(cutter.end_string(*size))
                : Status(StatusCode::kCorruption, storage::tree::kDamagedWords);
  };
  const Status walked =
      key.type == storage::ValueType::kPagedString ? walk_string()
      : key.type == storage::ValueType::kStream
          ? storage::walk_stream(stored, key.values.front(), pages, stream)
      : storage::tree::lifetimes_in(key.values.front()).count != 0
          ? storage::walk_fields(stored, key.values.front(), pages, give_fields)
          : storage::walk_collection(key.type, stored, key.values.front(), pages, give_elements);
  if (!given) return given;
  return walked.ok() ? cutter.finish(at_ms) : cutter.abandon(walked.message());
}

}  // namespace torc::ctl

// How the fuzz targets of the peer protocol interpret their input: as pieces, each a frame's
// payload or raw bytes, followed by some time. Correct checksums are added here, since no mutation
// ever finds one. Pure; used by the targets and by the program that writes their seeds.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include <xxhash.h>

#include "daemon/node/base/messages/frame.h"
#include "membership/instant.h"

namespace torc::fuzz {

inline void require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "broken: %s\n", what);
  std::abort();
}

struct Piece {
  bool is_raw = false;          // not a payload but the very bytes of the wire
  bool is_of_newcomer = false;  // framed for cluster 0
  uint8_t wait = 0;             // how long, see after()
  std::string_view bytes;

  // Nothing, or from a millisecond to about half a minute. Time is dear, so few wait.
  Duration after() const {
    if (wait < 240) return Duration(0);
    return std::chrono::milliseconds(uint64_t{1} << (wait % 16));
  }
};

// A piece is: flags, wait, length (2 bytes, little-endian), bytes. The last one may be cut short.
inline std::optional<Piece> next_piece(std::string_view& input) {
  constexpr size_t kHeaderBytes = 4;
  if (input.size() < kHeaderBytes) return std::nullopt;
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(input[at]); };
  Piece piece;
  piece.is_raw = (byte(0) & 1) != 0;
  piece.is_of_newcomer = (byte(0) & 2) != 0;
  piece.wait = byte(1);
  const size_t length = byte(2) | size_t{byte(3)} << 8;
  input.remove_prefix(kHeaderBytes);
  piece.bytes = input.substr(0, length);
  input.remove_prefix(piece.bytes.size());
  return piece;
}

inline void append_piece(std::string& input, const Piece& piece) {
  input.push_back(static_cast<char>((piece.is_raw ? 1 : 0) | (piece.is_of_newcomer ? 2 : 0)));
  input.push_back(static_cast<char>(piece.wait));
  input.push_back(static_cast<char>(piece.bytes.size()));
  input.push_back(static_cast<char>(piece.bytes.size() >> 8));
  input.append(piece.bytes);
}

// One message as the payload of a frame.
inline std::string payload_of(const pb::Envelope& message) {
  std::string frame;
  node::FrameWriter writer(frame);
  writer.append(message, 1);
  writer.finish();
  return frame.substr(node::kFrameHeaderBytes);
}

// The bytes on the wire: framed as frame.h tells, unless the piece is raw.
inline std::string wire_bytes(const Piece& piece, uint64_t cluster_id) {
  if (piece.is_raw) return std::string(piece.bytes);
  std::string wire = "TORC";
  const auto put = [&wire](uint64_t value, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) wire.push_back(static_cast<char>(value >> (8 * i)));
  };
  put(node::kOldestVersion, 4);
  put(piece.bytes.size(), 4);
  put(piece.is_of_newcomer ? 0 : cluster_id, 8);
  put(XXH3_64bits(piece.bytes.data(), piece.bytes.size()), 8);
  wire.append(piece.bytes);
  return wire;
}

}  // namespace torc::fuzz

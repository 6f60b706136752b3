// The frame around peer messages, for streams and datagrams alike:
//   magic "TORC" | u32 protocol version | u32 payload length | u64 cluster id | u64
//   XXH3_64(payload) | payload
// (little-endian), the payload being one or more Envelopes, each preceded by its varint length.
// Whatever is wrong is found before an Envelope is decoded. Pure; one reader per connection.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "daemon/node/base/interface/versions.h"
#include "daemon/node/base/proto/peer.pb.h"

namespace torc::node {

constexpr size_t kFrameHeaderBytes = 28;
// Enough for the largest record and key.
constexpr size_t kFrameBytesMax = 33 * 1024 * 1024;
constexpr size_t kDatagramBytesMax = 1400;
// For a frame of cluster 0, which may hold JoinRequests only, and a split one of another cluster.
constexpr size_t kNewcomerFrameBytesMax = 4096;
// A writer starts a new frame beyond this size, so that small messages are not delayed until
// megabytes of them have arrived.
constexpr size_t kFrameBytesTarget = 256 * 1024;

enum class FrameError {
  kNone,
  kNotTorc,  // no magic
  kVersion,  // one that this release does not speak
  kCluster,  // another cluster
  kTooLong,  // longer than its cap
  kChecksum,
  kMalformed,  // an envelope that does not parse
};
const char* to_string(FrameError error);

// Appends messages to a byte string, several per frame. A frame has the version of its messages.
class FrameWriter {
 public:
  explicit FrameWriter(std::string& out) : out_(out) {}
  // Cluster id 0 is for a joining daemon, which does not know its cluster yet. False: the message
  // fits no frame, and nothing was written.
  bool append(const pb::Envelope& message, uint64_t cluster_id);
  // Completes the open frame's header. Call it before `out` is sent or cleared.
  void finish();

 private:
  std::string& out_;
  size_t frame_begin_ = std::string::npos;  // npos: no frame is open
  uint64_t cluster_id_ = 0;                 // of the open frame
  uint32_t version_ = 0;                    // of the open frame
};

// Accepts frames of its own cluster, or of any cluster while it has none; in frames of cluster 0
// only JoinRequests. A frame that arrives whole is parsed in place; only a split frame is copied.
class FrameReader {
 public:
  using Sink = std::function<void(pb::Envelope& message)>;

  // Feeds bytes of a stream; calls `sink` for each whole message. After an error the connection
  // must be closed. `cluster_id` is this daemon's (0: none yet).
  FrameError feed(std::string_view bytes, uint64_t cluster_id, const Sink& sink);

  // Reads one datagram: exactly one frame, holding what may_be_datagram() allows. A datagram's
  // sender address can be forged, so requests with large answers are accepted over streams only.
  // A search from another cluster is dropped without an error: its sender expects no member here.
  static FrameError read_datagram(std::string_view bytes, uint64_t cluster_id, const Sink& sink);

  // Memory held for an incomplete frame; at most kKeptBytesMax when there is none.
  size_t held_bytes() const { return pending_.capacity(); }
  static constexpr size_t kKeptBytesMax = 64 * 1024;

 private:
  std::string pending_;    // an incomplete frame, at most kFrameBytesMax
  pb::Envelope envelope_;  // reused from message to message
};

// A member that has moved looks for another process with its id (identity/twin.h).
bool is_twin_search(const pb::DuplicateIdentity& word);
// Gossip, such a search, one for members, or a message of a ReturnCheck.
bool may_be_datagram(const pb::Envelope& message);

}  // namespace torc::node

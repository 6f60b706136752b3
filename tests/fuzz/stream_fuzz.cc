// Whatever peers say over streams, in whatever pieces it arrives: the founder of a cluster, a whole
// Node over a disk in memory, neither crashes nor hangs, and its clients are still answered. The
// first eight bytes of the input choose the pieces.
#include <algorithm>
#include <cstdint>
#include <cstring>
#include <random>
#include <string>
#include <string_view>

#include "tests/daemon/node/node_harness.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/quiet_protobuf.h"

namespace torc::fuzz {
namespace {

constexpr size_t kPiecesMax = 16;
constexpr Duration kWaitMax = std::chrono::seconds(2);

class World {
 public:
  World() {
    founder_.start(true, {});
    harness_.run(std::chrono::seconds(1));
    require(founder_.running(), "the founder runs");
  }

  // False once the daemon has stopped for a reason of its own.
  bool feed(std::string_view bytes) {
    const auto error = reader_.feed(bytes, founder_.cluster_id, [this](pb::Envelope& message) {
      if (founder_.running()) founder_.node->on_peer_message(message, harness_.now());
    });
    // The connection is closed, and another one made.
    if (error != node::FrameError::kNone) reader_ = {};
    return founder_.running();
  }
  bool wait(Duration duration) {
    harness_.run(std::min(duration, kWaitMax));
    return founder_.running();
  }
  uint64_t cluster_id() const { return founder_.cluster_id; }
  void ask() {
    const node::Reply reply = harness_.ask(1, node::StatusRequest{});
    require(founder_.answers.empty(), "one request has one answer");
    static_cast<void>(reply);
  }

 private:
  node::NodeHarness harness_;
  node::NodeHarness::Daemon& founder_ = harness_.daemon(1);
  node::FrameReader reader_;
};

}  // namespace
}  // namespace torc::fuzz

// Protobuf tells every malformed string on stderr.
extern "C" int LLVMFuzzerInitialize(int*, char***) {
  static const torc::QuietProtobuf quiet;
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace torc::fuzz;
  uint64_t seed = 0;
  if (size < sizeof seed) return 0;
  std::memcpy(&seed, data, sizeof seed);
  std::minstd_rand random(static_cast<uint32_t>(seed ^ (seed >> 32)));
  std::string_view input(reinterpret_cast<const char*>(data) + sizeof seed, size - sizeof seed);
  World world;
  for (size_t i = 0; i < kPiecesMax; ++i) {
    const auto piece = next_piece(input);
    if (!piece) break;
    const std::string wire = wire_bytes(*piece, world.cluster_id());
    for (std::string_view left = wire; !left.empty();) {
      const std::string_view part = left.substr(0, 1 + random() % 256);
      if (!world.feed(part)) return 0;
      left.remove_prefix(part.size());
    }
    if (!world.wait(piece->after())) return 0;
  }
  world.ask();
  return 0;
}

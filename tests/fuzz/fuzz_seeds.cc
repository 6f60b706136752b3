// Writes the first inputs of some fuzz targets: fuzz_seeds datagram|stream|rdb DIR. They are made
// by the code itself, so that they follow the messages as these change.
#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "membership/rumor.h"
#include "tests/daemon/node/node_harness.h"
#include "tests/daemon/rdb/samples.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/gossip_cast.h"

namespace torc::fuzz {
namespace {

using membership::Liveness;
using membership::MemberInfo;
using std::chrono::seconds;

void save(const std::filesystem::path& directory, const std::string& name,
          const std::string& input) {
  std::ofstream out(directory / name, std::ios::binary);
  out.write(input.data(), static_cast<std::streamsize>(input.size()));
  require(out.good(), "the seed can be written");
}

pb::Envelope from_member(uint64_t id) {
  pb::Envelope message;
  message.set_from(id);
  message.set_sender(cast_member(id).peer.to_bytes());
  message.set_hlc(uint64_t{1'700'000'000'000} << 16);
  return message;
}

void tell(pb::GossipPacket& packet, uint64_t id, Liveness liveness, uint64_t incarnation,
          uint64_t accuser = 0) {
  MemberInfo member = cast_member(id);
  member.liveness = liveness;
  member.incarnation = incarnation;
  membership::encode({member, NodeId{accuser}}, packet.add_rumors());
}

std::string as_piece(const pb::Envelope& message, uint8_t wait = 0) {
  const std::string payload = payload_of(message);
  std::string input;
  append_piece(input, {.wait = wait, .bytes = payload});
  return input;
}

void write_datagrams(const std::filesystem::path& directory) {
  constexpr uint64_t kStranger = 600;
  constexpr uint8_t kEightSeconds = 240 + 13;
  std::vector<pb::Envelope> messages;
  for (const uint64_t id : {uint64_t{2}, uint64_t{3}, kStranger}) {
    pb::Envelope message = from_member(id);
    pb::GossipPacket& packet = *message.mutable_gossip();
    packet.set_topology_epoch(4);
    packet.set_topology_digest(0xd16e57);
    tell(packet, id, Liveness::kAlive, 11);
    messages.push_back(message);

    packet.mutable_ping()->set_sequence(7);
    packet.mutable_ping()->set_target(1);
    messages.push_back(message);
    packet.mutable_ack()->set_sequence(7);
    messages.push_back(message);
    packet.mutable_nack()->set_sequence(7);
    messages.push_back(message);
    pb::PingRequest& request = *packet.mutable_ping_request();
    request.set_sequence(8);
    request.set_target(4);
    messages.push_back(message);

    packet.clear_probe();
    tell(packet, 1, Liveness::kSuspect, 10, id);
    tell(packet, 4, Liveness::kSuspect, 10, id);
    tell(packet, 4, Liveness::kDead, 11, id);
    tell(packet, 5, Liveness::kLeft, 10);
    messages.push_back(message);

    pb::Envelope state = from_member(id);
    for (const pb::MemberState& rumor : packet.rumors()) {
      *state.mutable_push_pull()->add_members() = rumor;
    }
    messages.push_back(state);
    state.mutable_push_pull()->set_reply(true);
    messages.push_back(state);
  }
  std::string story;
  for (size_t i = 0; i < messages.size(); ++i) {
    save(directory, "message-" + std::to_string(i), as_piece(messages[i], kEightSeconds));
    story += as_piece(messages[i], static_cast<uint8_t>(i % 4 == 0 ? 250 : 0));
  }
  save(directory, "story", story);

  const std::string payload = payload_of(messages[1]);
  const std::string wire = wire_bytes({.bytes = payload}, kClusterId);
  std::string raw;
  append_piece(raw, {.is_raw = true, .bytes = wire});
  append_piece(raw, {.is_raw = true, .bytes = std::string_view(wire).substr(0, wire.size() / 2)});
  append_piece(raw, {.is_of_newcomer = true, .bytes = payload});
  save(directory, "raw", raw);
}

void write_streams(const std::filesystem::path& directory) {
  constexpr size_t kOfEachKind = 4;
  constexpr uint64_t kPieces = 0x7000'0000'1234'5678;
  std::string begin;
  for (size_t i = 0; i < sizeof kPieces; ++i)
    begin.push_back(static_cast<char>(kPieces >> (8 * i)));

  // A real session: three daemons, one of them joins late.
  node::NodeHarness harness;
  harness.daemon(1).start(true, {});
  harness.run(seconds(1));
  harness.daemon(2).start(false, {node::peer_of(1)});
  harness.run(seconds(3));
  harness.daemon(3).start(false, {node::peer_of(2)});
  harness.run(seconds(5));
  for (uint32_t i = 1; i <= 3; ++i) {
    node::PutRequest put;
    put.key = "key" + std::to_string(i);
    put.value = std::string(i * 10, 'v');
    harness.ask(i, put);
    node::RecordRequest get;
    get.key = put.key;
    harness.ask(i, get);
    harness.ask(i, node::StatusRequest{});
  }
  std::map<int, size_t> saved;
  std::string story = begin;
  for (const std::string& bytes : harness.delivered()) {
    pb::Envelope message;
    require(message.ParseFromString(bytes), "what was delivered can be read");
    const int kind = message.message_case();
    if (++saved[kind] > kOfEachKind) continue;
    const std::string payload = payload_of(message);
    std::string piece;
    append_piece(piece, {.is_of_newcomer = message.from() == 0, .wait = 240 + 3, .bytes = payload});
    save(directory, "kind-" + std::to_string(kind) + "-" + std::to_string(saved[kind]),
         begin + piece);
    if (saved[kind] == 1) story += piece;
  }
  save(directory, "story", story);
}

void write_rdb_values(const std::filesystem::path& directory) {
  for (size_t i = 0; const std::string& value : rdb::sample_values()) {
    std::string file = "REDIS00" + std::to_string(rdb::kSampleVersion);
    file += value.front();
    rdb::append_string(file, "key");
    file += value.substr(1) + '\xff' + std::string(8, '\0');
    save(directory, "file-" + std::to_string(++i), file);
    save(directory, "value-" + std::to_string(i), static_cast<char>(rdb::kSampleVersion) + value);
  }
}

}  // namespace
}  // namespace torc::fuzz

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fprintf(stderr, "usage: fuzz_seeds datagram|stream|rdb DIR\n");
    return 2;
  }
  const std::string_view target = argv[1];
  std::filesystem::create_directories(argv[2]);
  if (target == "datagram") {
    torc::fuzz::write_datagrams(argv[2]);
  } else if (target == "stream") {
    torc::fuzz::write_streams(argv[2]);
  } else if (target == "rdb") {
    torc::fuzz::write_rdb_values(argv[2]);
  } else {
    std::fprintf(stderr, "fuzz_seeds: no target '%s'\n", argv[1]);
    return 2;
  }
  return 0;
}

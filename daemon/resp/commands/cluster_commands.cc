// What the clients of a Redis Cluster ask.
#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

// CRC-16/XMODEM of the key, or of what stands between its first braces, in 14 bits.
int64_t cluster_slot_of(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1)
    key = key.substr(open + 1, close - open - 1);
  uint32_t crc = 0;
  for (const char c : key) {
    crc ^= uint32_t{static_cast<uint8_t>(c)} << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc & 0x8000) != 0 ? crc << 1 ^ 0x1021 : crc << 1;
  }
  return crc & 0x3fff;
}

}  // namespace

namespace handlers {

void cluster(const Arguments& arguments, Connection& connection, Action& action) {
  using Verb = node::SlotsRequest::Verb;
  constexpr auto kVerbs =
      std::to_array<std::pair<std::string_view, Verb>>({{"SLOTS", Verb::kSlots},
                                                        {"SHARDS", Verb::kShards},
                                                        {"NODES", Verb::kNodes},
                                                        {"INFO", Verb::kInfo},
                                                        {"MYID", Verb::kMyId}});
  // It asks every server, and then refuses commands whose keys differ in their slots.
  if (connection.names.library.starts_with("SE.Redis") ||
      connection.names.name.contains("(SE.Redis"))
    return answer_refusal("ERR This instance has cluster support disabled for StackExchange.Redis",
                          action);
  for (const auto& [word, verb] : kVerbs) {
    if (!equals_word(arguments[1], word)) continue;
    if (arguments.size() > 2) return answer_wrong_arity("cluster|" + lower_case(word), action);
    return request(node::SlotsRequest{verb, connection.protocol}, Rendering::kReply, action);
  }
  if (!equals_word(arguments[1], "KEYSLOT")) {
    return answer_refusal("ERR unknown subcommand '" + escaped(arguments[1], 64) +
                              "': torc knows CLUSTER SLOTS SHARDS NODES INFO MYID KEYSLOT",
                          action);
  }
  if (arguments.size() != 3) return answer_wrong_arity("cluster|keyslot", action);
  ReplyWriter(action.answer, connection.protocol).integer(cluster_slot_of(arguments[2]));
}

void accept(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  answer_ok(connection, action);
}

}  // namespace handlers
}  // namespace torc::resp

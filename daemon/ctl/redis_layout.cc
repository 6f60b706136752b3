#include "daemon/ctl/redis_layout.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/input/text.h"

namespace torc::ctl {
namespace {

// The columns of CLUSTER NODES.
constexpr size_t kIdColumn = 0;
constexpr size_t kAddressColumn = 1;
constexpr size_t kFlagsColumn = 2;
constexpr size_t kFirstSlotColumn = 8;

std::vector<std::string_view> pieces_of(std::string_view text, char between) {
  std::vector<std::string_view> pieces;
  while (!text.empty()) {
    const std::string_view piece = text.substr(0, text.find(between));
    pieces.push_back(input::trimmed(piece));
    text.remove_prefix(std::min(text.size(), piece.size() + 1));
  }
  return pieces;
}

// "IP:PORT@BUS_PORT,HOST,...", where an IPv6 address has no brackets.
MemberAddress node_address(std::string_view text) {
  const std::vector<std::string_view> parts = pieces_of(text, ',');
  std::string numeric(text.substr(0, text.find_first_of("@,")));
  if (std::ranges::count(numeric, ':') > 1) numeric.insert(numeric.rfind(':'), "]").insert(0, "[");
  return {std::move(numeric), parts.size() > 1 ? std::string(parts[1]) : std::string()};
}

// "7", "0-5460", or "[7->-ID]" for one that moves. False: it is none of these.
bool add_slots(std::string_view text, RedisMaster& master) {
  if (text.starts_with('[')) {
    master.moves_slots = true;
    return true;
  }
  const auto first = input::take_number<uint64_t>(text);
  const auto last = text.empty() ? first : input::take_number<uint64_t>(text, "-");
  if (!first || !last || !text.empty() || *last >= master.slots.size()) return false;
  for (uint64_t slot = *first; slot <= *last; ++slot) master.slots.set(slot);
  return true;
}

}  // namespace

KeysByDatabase read_keyspace(std::string_view info) {
  KeysByDatabase databases;
  for (std::string_view line : pieces_of(info, '\n')) {
    const auto database = input::take_number<uint64_t>(line, "db");
    const uint64_t keys = input::take_number<uint64_t>(line, ":keys=").value_or(0);
    if (database && keys > 0) databases[static_cast<uint32_t>(*database)] = keys;
  }
  return databases;
}

std::expected<std::vector<RedisMaster>, std::string> read_masters(std::string_view nodes) {
  constexpr const char* kStrange = "the answer to CLUSTER NODES is not understood";
  std::vector<RedisMaster> masters;
  for (const std::string_view line : pieces_of(nodes, '\n')) {
    const std::vector<std::string_view> columns = pieces_of(line, ' ');
    if (columns.size() < kFirstSlotColumn) return std::unexpected(kStrange);
    RedisMaster master{.id = std::string(columns[kIdColumn]),
                       .address = node_address(columns[kAddressColumn]),
                       .has_answered = columns[kFlagsColumn].contains("myself")};
    for (size_t i = kFirstSlotColumn; i < columns.size(); ++i) {
      if (!add_slots(columns[i], master)) return std::unexpected(kStrange);
    }
    if (columns[kFlagsColumn].contains("master") && master.slots.any()) {
      masters.push_back(std::move(master));
    }
  }
  return masters;
}

bool has_kept_slots(const RedisMaster& master, const std::vector<RedisMaster>& told) {
  const auto now = std::ranges::find_if(told, &RedisMaster::has_answered);
  return now != told.end() && now->id == master.id && now->slots == master.slots &&
         !now->moves_slots;
}

}  // namespace torc::ctl

#include "daemon/resp/refusals.h"

#include <array>

namespace torc::resp {
namespace {

struct Group {
  std::string_view reason;
  std::string_view names;  // in capitals, a blank around each
};

constexpr auto kGroups = std::to_array<Group>({
    {"is for modules, and torc loads none", " MODULE "},
    {"would have to move all keys of two databases at one moment", " SWAPDB "},
    {"is for geographic indexes, which torc does not have",
     " GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUSBYMEMBER GEOSEARCH GEOSEARCHSTORE "},
    {"is not available in this version of torc", " LCS OBJECT RANDOMKEY "},
});

}  // namespace

std::optional<std::string> refusal_of(std::string_view name) {
  constexpr size_t kRefusedNameBytesMax = 32;
  if (name.size() > kRefusedNameBytesMax || name.contains(' ')) return std::nullopt;
  std::string wanted = " " + std::string(name) + " ";
  for (char& c : wanted) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  for (const Group& group : kGroups) {
    if (!group.names.contains(wanted)) continue;
    return "ERR '" + wanted.substr(1, name.size()) + "' " + std::string(group.reason);
  }
  return std::nullopt;
}

}  // namespace torc::resp

#include "daemon/node/values/key_events.h"

#include <algorithm>
#include <array>
#include <cassert>

namespace torc::node {
namespace {

// Each name stands behind the letter of its class, and subscribers get its first word. The indexes
// are a part of the protocol, so add new events at the end.
// clang-format off
constexpr auto kEvents = std::to_array<std::string_view>({
    "nnew", "mkeymiss", "xexpired",
    "$set", "$setrange", "$incrby", "$incrbyfloat", "$append", "$setbit", "$pfadd",
    "gdel", "gexpire", "gpersist", "grename_from", "grename_to", "gmove_from", "gmove_to", "gcopy_to", "grestore",
    "hhset", "hhdel", "hhincrby", "hhincrbyfloat", "hhexpire", "hhpersist", "hhexpired", "xhexpired by time",
    "llpush", "lrpush", "llpop", "lrpop", "llinsert", "llset", "llrem", "lltrim", "lsortstore",
    "ssadd", "ssrem", "sspop", "ssinterstore", "ssunionstore", "ssdiffstore",
    "zzadd", "zzincr", "zzrem", "zzpopmin", "zzpopmax", "zzremrangebyscore", "zzremrangebyrank", "zzremrangebylex",
    "zzinterstore", "zzunionstore", "zzdiffstore", "zzrangestore", "zgeoradiusstore", "zgeosearchstore",
    "txadd", "txtrim", "txdel", "txsetid", "txgroup-create", "txgroup-setid", "txgroup-destroy",
    "txgroup-createconsumer", "txgroup-delconsumer",
    "eevicted",
});
// clang-format on

// The letter A stands for all classes before n.
constexpr EventClasses kUsualEvents = event_class('n') - 1;

}  // namespace

std::optional<EventClasses> parse_event_classes(std::string_view letters) {
  EventClasses classes = 0;
  for (const char letter : letters) {
    if (letter != 'A' && !kEventLetters.contains(letter)) return std::nullopt;
    classes |= letter == 'A' ? kUsualEvents : event_class(letter);
  }
  return classes;
}

std::string letters_of(EventClasses classes) {
  std::string letters;
  if ((classes & kUsualEvents) == kUsualEvents) {
    letters = "A";
    classes &= ~(kUsualEvents | event_class('n'));  // Valkey shows no n beside an A.
  }
  for (const char letter : kEventLetters) {
    if ((classes & event_class(letter)) != 0) letters += letter;
  }
  return letters;
}

uint8_t event_number(std::string_view name) {
  const auto* const found =
      std::ranges::find(kEvents, name, [](std::string_view event) { return event.substr(1); });
  assert(found != kEvents.end());
  return static_cast<uint8_t>(found - kEvents.begin());
}

std::string_view event_name(uint8_t number) {
  if (number >= kEvents.size()) return {};
  const std::string_view name = kEvents.at(number).substr(1);
  return name.substr(0, name.find(' '));
}

void EventList::add(std::string_view key, std::string_view name, uint32_t command) {
  const uint8_t number = event_number(name);
  if ((classes & event_class(kEvents.at(number).front())) != 0 && events.size() < kEventsMax)
    events.push_back({key, number, command});
}

}  // namespace torc::node

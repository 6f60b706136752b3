// Keyspace notifications as commands make them: their names, their classes, and the letters of
// notify-keyspace-events. pubsub/README.md tells how they reach subscribers. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

// A bit for each letter. Topologies store them, so the order stays.
using EventClasses = uint32_t;
constexpr std::string_view kEventLetters = "g$lshzxetdnKEm";
constexpr EventClasses event_class(char letter) {
  return EventClasses{1} << kEventLetters.find(letter);
}
constexpr EventClasses kExpiredEvents = event_class('x');
constexpr EventClasses kMissEvents = event_class('m');
constexpr EventClasses kOnKeyspaceChannels = event_class('K');
constexpr EventClasses kOnKeyeventChannels = event_class('E');

// None if a letter is unknown.
std::optional<EventClasses> parse_event_classes(std::string_view letters);
std::string letters_of(EventClasses classes);
// 0 unless they name both events and a kind of channel.
constexpr EventClasses in_effect(EventClasses classes) {
  constexpr EventClasses kChannels = kOnKeyspaceChannels | kOnKeyeventChannels;
  return (classes & kChannels) != 0 && (classes & ~kChannels) != 0 ? classes : 0;
}

// The database follows, and then "__:" and the key, or the event.
constexpr std::string_view kKeyspacePrefix = "__keyspace@";
constexpr std::string_view kKeyeventPrefix = "__keyevent@";

// The number of a name, which daemons send to each other. REQUIRES: there is such an event.
uint8_t event_number(std::string_view name);
// Empty if there is none.
std::string_view event_name(uint8_t number);

struct KeyEvent {
  std::string_view key;  // as it is stored
  uint8_t number = 0;
  uint32_t command = 0;  // its place in the batch
};

// Events in the order in which they have happened.
struct EventList {
  // So many fit into a message, beside their keys. No subscriber could take more at once.
  static constexpr size_t kEventsMax = 1'000'000;

  EventClasses classes = 0;  // in effect
  std::vector<KeyEvent> events{};

  // Unless its class is off.
  void add(std::string_view key, std::string_view name, uint32_t command = 0);
};

}  // namespace torc::node

// Keyspace notifications as commands make them: their names, their classes, and the letters of
// notify-keyspace-events. pubsub/README.md tells how they reach subscribers. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::node {

// EventClasses has a bit for each letter. Topologies store these bits, so their order must not
// change.
using EventClasses = uint32_t;
constexpr std::string_view kEventLetters = "g$lshzxetdnKEm";
constexpr EventClasses event_class(char letter) {
  return EventClasses{1} << kEventLetters.find(letter);
}
constexpr EventClasses kExpiredEvents = event_class('x');
constexpr EventClasses kMissEvents = event_class('m');
constexpr EventClasses kOnKeyspaceChannels = event_class('K');
constexpr EventClasses kOnKeyeventChannels = event_class('E');

// Returns nullopt if a letter is unknown.
std::optional<EventClasses> parse_event_classes(std::string_view letters);
std::string letters_of(EventClasses classes);
// Returns the classes if they name both some events and a kind of channel, and otherwise 0.
constexpr EventClasses in_effect(EventClasses classes) {
  constexpr EventClasses kChannels = kOnKeyspaceChannels | kOnKeyeventChannels;
  return (classes & kChannels) != 0 && (classes & ~kChannels) != 0 ? classes : 0;
}

// A channel's name goes on with the database, "__:", and then the key or the event.
constexpr std::string_view kKeyspacePrefix = "__keyspace@";
constexpr std::string_view kKeyeventPrefix = "__keyevent@";

// Returns the number under which daemons send an event to each other. REQUIRES: the event exists.
uint8_t event_number(std::string_view name);
// Returns an empty name if there is no such event.
std::string_view event_name(uint8_t number);

struct KeyEvent {
  std::string_view key;  // The key has its stored form.
  uint8_t number = 0;
  uint32_t command = 0;  // This is the command's index in its batch.
};

// EventList has events in the order in which they have happened.
struct EventList {
  // So many events fit into a message, beside their keys. No subscriber could take more at once.
  static constexpr size_t kEventsMax = 1'000'000;

  EventClasses classes = 0;  // Only events of these classes are listed.
  std::vector<KeyEvent> events{};

  // Adds the event, unless its class is switched off or the list is full.
  void add(std::string_view key, std::string_view name, uint32_t command = 0);
};

}  // namespace torc::node

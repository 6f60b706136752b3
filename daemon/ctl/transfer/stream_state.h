// StreamState: all of a stream but its messages and its expiry, as read from a Redis or a daemon,
// and the commands that turn one such state into another. A state that is read while its stream is
// written may be of no single moment. One thread.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/stream_builder.h"

namespace torc::ctl {

struct StreamState {
  struct Group {
    GroupPosition position;
    std::map<std::string, uint64_t> seen_ms;  // by consumer
    std::map<std::string, Delivery> pending;  // by id
  };

  std::string error;  // of the server, or a flaw, about this key; the rest is then incomplete
  StreamMarks marks;
  std::map<std::string, Group> groups;

  bool is_equal_but_for_times(const StreamState& other) const;
  // Times count in whole seconds, so two readings of one state now and then differ in it.
  uint64_t digest() const;
};

// Of these keys of the client's database, in their order and in pipelines. It asks only for reads.
std::expected<std::vector<StreamState>, std::string> read_stream_states(Client& client,
                                                                        const Words& keys);

// Times that are less than a second apart count as equal.
std::vector<Words> commands_between(const std::string& key, const StreamState& found,
                                    const StreamState& wanted);

}  // namespace torc::ctl

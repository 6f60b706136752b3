// StreamState: all of a stream but its messages and its expiry, as read from a Redis or a daemon,
// and the commands that turn one such state into another. A state that is read while its stream is
// written may be of no single moment. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

struct StreamState {
  struct Pending {
    std::string consumer;
    long long deliveries = 0;
    std::chrono::steady_clock::time_point delivered_at;
  };
  struct Group {
    Words position;  // the end of XGROUP CREATE or SETID
    std::set<std::string> consumers;
    std::map<std::string, Pending> pending;  // by id
  };

  std::string error;  // of the server, about this key; the rest is then incomplete
  Words last_id;      // the end of XSETID
  std::map<std::string, Group> groups;

  // Times count in whole seconds, so two readings of one state now and then differ in it.
  uint64_t digest() const;
};

// Of these keys of the client's database, in their order and in pipelines. It asks only for reads.
std::expected<std::vector<StreamState>, std::string> read_stream_states(Client& client,
                                                                        const Words& keys);

// Times of delivery that are less than a second apart count as equal.
std::vector<Words> commands_between(const std::string& key, const StreamState& found,
                                    const StreamState& wanted);

}  // namespace torc::ctl

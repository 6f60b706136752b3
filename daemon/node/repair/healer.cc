#include "daemon/node/repair/healer.h"

#include <utility>

namespace torc::node {
namespace {

InnerRequests::Then tell(HealClient& client, uint64_t cookie) {
  return [&client, cookie](Reply& reply) { client.on_healed(cookie, reply); };
}

}  // namespace

void Healer::heal(HealClient& client, uint64_t cookie, HealRequest request) {
  coordinator_.run({.id = inner_.expect(tell(client, cookie)), .request = std::move(request)});
}

void Healer::find_differences(HealClient& client, uint64_t cookie, uint32_t partition,
                              PageQuery query) {
  query.wants_differences = true;
  pages_.read(partition, std::move(query), tell(client, cookie));
}

void Healer::hand_off(HealClient& client, uint64_t cookie, Request request) {
  inner_.ask(std::move(request), {}, tell(client, cookie));
}

void Healer::relay(HealClient& client, uint64_t cookie, pb::KeptWrite write) {
  stand_ins_.relay(inner_.expect(tell(client, cookie)), std::move(write));
}

}  // namespace torc::node

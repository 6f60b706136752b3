#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/top_text.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using Clock = std::chrono::steady_clock;

constexpr auto kRefreshInterval = std::chrono::seconds(1);
// A daemon that does not answer must not hold up the others for long; it is asked again later.
constexpr auto kAbsentFor = std::chrono::seconds(10);

// One connection to each member.
class Members {
 public:
  // Logs in as `client` does.
  explicit Members(const Client& client) : client_(client) {}

  TrafficByMember ask(const Json& status) {
    TrafficByMember traffic;
    for (const Json& member : status["members"]) {
      const std::string name = member["name"];
      if (member.value("liveness", Json()) != Json("alive")) {
        clients_.erase(name);
        continue;
      }
      Client* client = connect(name, member.value("client", std::string()));
      if (client == nullptr) continue;
      const auto info = client->run({"INFO", "stats", "latency"});
      if (info && (*info)->type == REDIS_REPLY_STRING) {
        traffic.emplace(name, Traffic::parse(text_of(**info)));
      } else {
        forget(name);
      }
    }
    return traffic;
  }

 private:
  Client* connect(const std::string& name, const std::string& address) {
    const auto known = clients_.find(name);
    if (known != clients_.end()) return &known->second;
    const auto absent = absent_until_.find(name);
    if (absent != absent_until_.end() && Clock::now() < absent->second) return nullptr;
    auto client = client_.connect_to(address);
    if (!client) {
      forget(name);
      return nullptr;
    }
    client->wait_up_to(1);
    return &clients_.emplace(name, *std::move(client)).first->second;
  }
  void forget(const std::string& name) {
    clients_.erase(name);
    absent_until_[name] = Clock::now() + kAbsentFor;
  }

  const Client& client_;
  std::map<std::string, Client> clients_;
  std::map<std::string, Clock::time_point> absent_until_;
};

}  // namespace

Outcome top(Client& client, std::optional<uint32_t> looks) {
  const bool in_place = isatty(STDOUT_FILENO) != 0;
  Members members(client);
  auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  TrafficByMember before = members.ask(*status);
  Clock::time_point asked_at = Clock::now();
  for (uint32_t look = 0; !looks || look < *looks; ++look) {
    std::this_thread::sleep_until(asked_at + kRefreshInterval);
    status = fetch_status(client);
    if (!status) return std::unexpected(status.error());
    TrafficByMember now = members.ask(*status);
    const Clock::time_point at = Clock::now();
    const double seconds = std::chrono::duration<double>(at - asked_at).count();
    const TrafficByMember traffic = since(now, before);
    // From the upper left corner; what was below it is cleared.
    print(in_place ? "\x1b[H\x1b[J" + fit_to_terminal(top_picture(*status, traffic, seconds))
                   : top_line(*status, traffic, seconds));
    if (Outcome written = flush_output(); !written) return written;
    before = std::move(now);
    asked_at = at;
  }
  return {};
}

}  // namespace torc::ctl

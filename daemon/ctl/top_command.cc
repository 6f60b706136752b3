#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <thread>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/top_text.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using Clock = std::chrono::steady_clock;

constexpr auto kRefreshInterval = std::chrono::seconds(1);
// A daemon that does not answer must not hold up the others for long; it is asked again later.
constexpr auto kAbsentFor = std::chrono::seconds(10);

// None where the user may not read keys.
std::map<std::string, uint64_t> hot_keys_at(Client& client) {
  std::map<std::string, uint64_t> keys;
  const auto reply = client.run({"TORC.HOTKEYS"});
  if (!reply || (*reply)->type != REDIS_REPLY_ARRAY) return keys;
  for (const redisReply* const pair : std::span((*reply)->element, (*reply)->elements)) {
    if (pair->elements < 2 || pair->element[0]->type != REDIS_REPLY_STRING) continue;
    std::string key(text_of(*pair->element[0]));
    if (pair->elements > 2) key += " (db " + std::to_string(pair->element[2]->integer) + ")";
    keys.emplace(std::move(key), pair->element[1]->integer);
  }
  return keys;
}

// One connection to each member.
class Survey {
 public:
  // Logs in as `client` does.
  explicit Survey(const Client& client) : client_(client) {}

  TrafficByMember ask(const Json& status) {
    TrafficByMember traffic;
    uncounted_.clear();
    for (const Json& member : status["members"]) {
      const std::string name = member["name"];
      if (member.value("liveness", Json()) != Json("alive")) {
        clients_.erase(name);
        continue;
      }
      if (Client* client = connect(name, address_of(member))) {
        const auto info = client->run({"INFO", "stats", "latency", "cluster"});
        const bool is_text = info && (*info)->type == REDIS_REPLY_STRING;
        // It may take clients only at 127.0.0.1, where another daemon runs here.
        if (is_text && is_dataless(member) && !text_of(**info).contains("torc_name:" + name + "\r"))
          continue;
        if (is_text) {
          (traffic[name] = Traffic::parse(text_of(**info))).hot_keys = hot_keys_at(*client);
          continue;
        }
        forget(name, info ? "the answer to INFO is not understood" : info.error());
      }
      uncounted_ += "the traffic of " + name + " is not counted: " + absent_[name].why + "\n";
    }
    return traffic;
  }

  // A line for each live member that the last ask() has left out.
  const std::string& uncounted() const { return uncounted_; }

 private:
  struct Absence {
    Clock::time_point until;
    std::string why;
  };

  Client* connect(const std::string& name, const MemberAddress& address) {
    const auto known = clients_.find(name);
    if (known != clients_.end()) return &known->second;
    const auto absent = absent_.find(name);
    if (absent != absent_.end() && Clock::now() < absent->second.until) return nullptr;
    auto client = client_.connect_to(address);
    if (!client) {
      forget(name, client.error());
      return nullptr;
    }
    client->wait_up_to(1);
    return &clients_.emplace(name, *std::move(client)).first->second;
  }
  void forget(const std::string& name, std::string why) {
    clients_.erase(name);
    absent_[name] = {Clock::now() + kAbsentFor, std::move(why)};
  }

  const Client& client_;
  std::map<std::string, Client> clients_;
  std::map<std::string, Absence> absent_;
  std::string uncounted_;
};

}  // namespace

Outcome top(Client& client, std::optional<uint32_t> looks) {
  const bool in_place = isatty(STDOUT_FILENO) != 0;
  Survey members(client);
  auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  TrafficByMember before = members.ask(*status);
  Clock::time_point asked_at = Clock::now();
  std::string warned;
  bool has_counted = false;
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
    if (in_place || members.uncounted() != warned) print(members.uncounted(), stderr);
    warned = members.uncounted();
    has_counted = has_counted || !now.empty();
    before = std::move(now);
    asked_at = at;
  }
  if (!has_counted) return std::unexpected("no member has told its traffic");
  return {};
}

}  // namespace torc::ctl

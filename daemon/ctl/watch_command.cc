#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/event_handler.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/roster.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kEventChannel = "__torc__:members";
constexpr auto kPingInterval = std::chrono::seconds(1);  // while the daemon sends nothing
constexpr int kUnansweredPingsMax = 3;
constexpr int kSubscribeTimeoutS = 5;
constexpr auto kReconnectInterval = std::chrono::seconds(1);

// "dead        n2  10.0.0.2:7001  epoch 7  role=web"
std::string event_text(const Json& event) {
  constexpr size_t kEventWidth = 10;
  const std::string name = text_field(event, "event");
  std::string line = printable(name);
  line.resize(std::max(line.size(), kEventWidth), ' ');
  const auto add = [&line](const std::string& text) { line += text.empty() ? "" : "  " + text; };
  add(printable(text_field(event, "name")));
  if (name == "member" || name == "joined") add(printable(state_text(event)));
  add(printable(text_field(event, "client")));
  add((name == "epoch" ? "" : "epoch ") + epoch_text(event));
  add(tags_text(event));
  return line + "\n";
}

// As under `torc watch | head -1`. The next event, whose write would tell, may be days away.
bool has_no_reader() {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

void remark(const std::string& words) {
  print("torc: " + printable(words) + "\n", stderr);
}

class Watch {
 public:
  Watch(Client& client, const WatchOptions& options) : client_(client), options_(options) {}

  Outcome run() {
    // A wrong address, or a missing right, is an error only at the start.
    if (!subscribe()) {
      if (const Outcome found = find_daemon(); !found) return found;
    }
    while (!is_over()) {
      if (const Outcome followed = follow(); !followed)
        remark("lost the connection to " + daemon_ + ": " + followed.error());
      reconnect();
    }
    if (has_no_reader()) std::clearerr(stdout);
    return flush_output();
  }

 private:
  static bool is_over() { return std::ferror(stdout) != 0 || has_no_reader(); }

  // At the daemon of client_; then tells what its status shows. In this order no change is missed.
  Outcome subscribe() {
    client_.stay();
    client_.wait_up_to(kSubscribeTimeoutS);
    const auto failed = [this](const std::string& why) {
      const std::string address = client_.endpoint().to_string();
      return std::unexpected(why.starts_with(address) ? why : address + ": " + why);
    };
    if (const auto done = client_.run({"SUBSCRIBE", kEventChannel}); !done)
      return failed(done.error());
    // A connection that has subscribed takes no other commands.
    auto asker = client_.connect_again();
    if (!asker) return failed(asker.error());
    asker->wait_up_to(kSubscribeTimeoutS);
    const auto status = fetch_status(*asker);
    if (!status) return failed(status.error());
    if (status->value("dismissed", Json()) == true) return failed("it is no longer a member");
    if (const std::string why = roster_.objection_to(*status); !why.empty()) return failed(why);
    daemon_ = text_field(*status, "me");
    for (const Roster::Event& event : roster_.take_status(*status)) tell(event);
    return {};
  }

  Outcome subscribe_at(std::expected<Client, std::string> connected) {
    if (!connected) return std::unexpected(connected.error());
    client_ = *std::move(connected);
    return subscribe();
  }

  // Tells events until the watch is over, or the daemon fails.
  Outcome follow() {
    for (int unanswered = 0; !is_over();) {
      const auto reply = client_.receive(kPingInterval);
      if (!reply) return std::unexpected(reply.error());
      if (*reply) {
        unanswered = 0;
        take(**reply);
      } else if (unanswered++ == kUnansweredPingsMax) {
        return std::unexpected("it does not answer");
      } else {
        client_.send({"PING"});
      }
    }
    return {};
  }

  void take(const redisReply& reply) {
    if (reply.elements != 3 || text_of(*reply.element[0]) != "message") return;
    const auto event = Roster::Event::parse(text_of(*reply.element[2]), nullptr, false);
    if (!event.is_object()) return;
    for (const Roster::Event& news : roster_.take_event(event)) tell(news);
  }

  void tell(const Roster::Event& event) {
    if (is_over()) return;
    const std::string line =
        event.dump(-1, ' ', /*ensure_ascii=*/true, Roster::Event::error_handler_t::replace) + "\n";
    print(options_.json ? line : event_text(event));
    if (options_.command.empty()) return;
    if (const auto ran = run_handler(options_.command, line); !ran)
      remark("the command of --exec " + ran.error());
  }

  void reconnect() {
    for (bool has_warned = false; !is_over(); std::this_thread::sleep_for(kReconnectInterval)) {
      const Outcome found = find_daemon();
      if (found) return remark("connected to " + daemon_);
      if (!std::exchange(has_warned, true)) remark("still trying: " + found.error());
    }
  }

  // Tries each given address and each member once.
  Outcome find_daemon() {
    struct Candidate {
      std::function<std::expected<Client, std::string>()> connect;
      bool is_doubtful;  // it may take seconds to fail
    };
    std::vector<Candidate> candidates;
    for (const Endpoint& given : client_.given()) {
      candidates.push_back(
          {[this, given] { return client_.connect_to(given); }, given == client_.endpoint()});
    }
    for (const Json& member : roster_.members()) {
      const MemberAddress address = address_of(member);
      if (std::ranges::count(client_.given(), address.numeric, &Endpoint::to_string) > 0) continue;
      candidates.push_back(
          {[this, address] { return client_.connect_to(address); },
           text_field(member, "name") == daemon_ || text_field(member, "liveness") != "alive"});
    }
    std::ranges::stable_partition(candidates, std::logical_not(), &Candidate::is_doubtful);
    std::string failures;
    for (const Candidate& candidate : candidates) {
      const Outcome begun = subscribe_at(candidate.connect());
      if (begun) return {};
      failures += (failures.empty() ? "" : "; ") + begun.error();
    }
    return std::unexpected(failures);
  }

  Client& client_;
  const WatchOptions& options_;
  Roster roster_;
  std::string daemon_;  // the name of the last one that was followed
};

}  // namespace

Outcome watch_members(Client& client, const WatchOptions& options) {
  // Each line is one write, so a signal neither loses nor cuts one.
  std::setvbuf(stdout, nullptr, _IONBF, 0);
  exit_on_stop_signals();
  return Watch(client, options).run();
}

}  // namespace torc::ctl

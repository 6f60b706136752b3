#include "daemon/ctl/backup/holder.h"

#include <string_view>
#include <utility>

#include "daemon/ctl/wording.h"

namespace torc::ctl {

Holder::Told ask(const Client& client, const Holder& holder,
                 const std::vector<std::string>& words) {
  // To prepare, a daemon writes to disk what it has in memory.
  constexpr int kTimeoutS = 600;
  // For all else, at a daemon whose disk hangs.
  constexpr int kStuckTimeoutS = 5;
  auto member = client.connect_to(holder.address);
  if (!member) return std::unexpected(member.error());
  const bool prepares = !words.empty() && words.front() == "PREPARE";
  member->wait_up_to(holder.is_stuck && !prepares ? kStuckTimeoutS : kTimeoutS);
  return ask_at(*member, holder, words);
}

Holder::Told ask_at(Client& member, const Holder& holder, const std::vector<std::string>& words) {
  using Json = Holder::Json;
  std::vector<std::string_view> command{"TORC.BACKUP"};
  command.insert(command.end(), words.begin(), words.end());
  const auto reply = member.run(command);
  if (!reply) return std::unexpected(reply.error());
  Json told =
      (*reply)->type == REDIS_REPLY_STRING ? Json::parse(text_of(**reply), nullptr, false) : Json();
  if (!told.is_object() || !told.value("backups", Json()).is_array() ||
      !told.value("path", Json()).is_string()) {
    return std::unexpected("the answer to TORC.BACKUP is not understood");
  }
  if (told.value("cluster_id", Json()) != holder.cluster_id) {
    return std::unexpected("a daemon of another cluster runs at " + holder.address.numeric);
  }
  if (const Json me = told.value("me", Json()); me != holder.name) {
    return std::unexpected(holder.address.numeric + " is now the address of " + me.dump());
  }
  return told;
}

std::expected<LiveRing, std::string> ring_of_part(const Client& client, const Holder& holder,
                                                  const std::string& name) {
  return ask(client, holder, {"ABOUT", name}).and_then([](const Holder::Json& told) {
    return read_live_ring(text_field(told, "about"));
  });
}

std::string delete_everywhere(const Client& client, std::vector<Holder>& holders,
                              const std::string& name) {
  std::string failures;
  for (Holder& holder : holders) {
    if (!holder.has(name)) continue;
    auto left = ask(client, holder, {"DELETE", name});
    if (left) {
      holder.told = std::move(left);
    } else {
      failures += "; " + holder.name + " still has its part: " + left.error();
    }
  }
  return failures;
}

}  // namespace torc::ctl

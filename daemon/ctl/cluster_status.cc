#include "daemon/ctl/cluster_status.h"

#include <algorithm>
#include <climits>

#include "daemon/ctl/top_text.h"
#include "daemon/ctl/wording.h"
#include "daemon/input/number.h"

namespace torc::ctl {

using Json = nlohmann::json;

std::expected<std::string, std::string> fetch_document(Client& client, std::string_view command) {
  auto reply = client.ask({command});
  if (!reply) return std::unexpected(reply.error());
  if ((*reply)->type != REDIS_REPLY_STRING) {
    return std::unexpected(std::string(command) + " gave no text");
  }
  return std::string(text_of(**reply));
}

std::expected<Json, std::string> fetch_object(Client& client, std::string_view command) {
  const auto text = fetch_document(client, command);
  if (!text) return std::unexpected(text.error());
  Json object = Json::parse(*text, nullptr, false);
  if (!object.is_object()) return std::unexpected(std::string(command) + " gave no JSON");
  return object;
}

std::expected<LiveRing, std::string> fetch_ring(Client& client) {
  return fetch_document(client, "TORC.RING").and_then(read_live_ring);
}

std::expected<Json, std::string> fetch_status(Client& client) {
  const auto text = fetch_document(client, "TORC.STATUS");
  if (!text) return std::unexpected(text.error());
  Json status = Json::parse(*text, nullptr, false);
  const auto is_member = [](const Json& member) {
    return member.is_object() && member.value("name", Json()).is_string();
  };
  if (!status.is_object() || !status.value("members", Json()).is_array() ||
      !std::ranges::all_of(status["members"], is_member)) {
    return std::unexpected("TORC.STATUS gave no status");
  }
  // The cluster sorts members by id, which does not help a person.
  const auto name = [](const Json& member) { return member["name"].get<std::string>(); };
  std::ranges::sort(status["members"].get_ref<Json::array_t&>(), {}, name);
  return status;
}

MemberAddress address_of(const Json& member) {
  return {text_field(member, "client"), text_field(member, "client_host")};
}

std::expected<bool, std::string> is_redis(Client& client) {
  const auto info = only(ask_with_retries(client, {{"INFO", "server"}}));
  if (info) return !text_of(**info).contains("torc_version:");
  const std::string& error = info.error();
  if (error.starts_with("NOPERM") || error.starts_with("ERR unknown command")) return true;
  return std::unexpected(error);
}

std::string fetch_cluster_id(Client& client) {
  const auto info = client.ask({"INFO", "cluster"});
  return std::string(info ? info_field(text_of(**info), "torc_cluster_id") : "");
}

std::expected<void, std::string> service_of(const Json& status) {
  if (status.value("forked", Json()) == true) {
    return std::unexpected("other daemons follow another topology: see the alarms of torc status");
  }
  if (status.value("stray", Json()) == true) {
    return std::unexpected(
        "this daemon is alone, and has met another cluster: see the alarms of torc status");
  }
  if (status.value("dismissed", Json()) == true) {
    return std::unexpected(
        "this daemon is no longer a member, and its status is out of date: ask another one");
  }
  if (status.value("serves_all", Json()) != false) return {};
  const Json words = status.value("service", Json());
  return std::unexpected(words.is_string() ? words.get<std::string>() : "keys are unavailable");
}

std::string lead_warning(uint64_t lead_ms, const std::string& remedy) {
  if (lead_ms == 0) return {};
  return "warning: " + std::to_string(lead_ms / 1000) +
         " s are taken off all expiries, since the clocks of the cluster had gone back. If they "
         "were right before, keys end too early: " +
         remedy + "\n";
}

std::expected<long long, std::string> ExpiryLead::added_to(long long at_ms) {
  const auto lead = lead_ms();
  return lead ? std::min(at_ms, LLONG_MAX - *lead) + *lead : lead;
}

std::expected<long long, std::string> ExpiryLead::taken_from(long long at_ms) {
  const auto lead = lead_ms();
  return lead ? std::max(at_ms - *lead, 1LL) : lead;
}

std::expected<long long, std::string> ExpiryLead::lead_ms() {
  if (lead_ms_) return *lead_ms_;
  const auto fail = [](const std::string& why) {
    return std::unexpected(why + " (keys with a lifetime need TIME and INFO)");
  };
  // A daemon that does not know the time can only estimate the lead.
  if (const auto time = fetch_time_ms(client_); !time) return fail(time.error());
  const auto info = client_.ask({"INFO", "cluster"});
  if (!info) return fail(info.error());
  const auto lead = input::to_number<long long>(info_field(text_of(**info), "torc_expiry_lead_ms"));
  return lead_ms_.emplace(std::max(lead.value_or(0), 0LL));  // Redis has none
}

std::optional<long long> time_ms_in(const redisReply& time) {
  if (time.elements != 2) return std::nullopt;
  const auto seconds = input::to_number<long long>(text_of(*time.element[0]));
  const auto micros = input::to_number<long long>(text_of(*time.element[1]));
  if (!seconds || !micros) return std::nullopt;
  return *seconds * 1000 + *micros / 1000;
}

std::expected<long long, std::string> fetch_time_ms(Client& client) {
  const auto time = client.ask({"TIME"});
  if (!time) return std::unexpected(time.error());
  if (const auto ms = time_ms_in(**time)) return *ms;
  return std::unexpected("the answer to TIME is not understood");
}

std::string names_in(const nlohmann::json& list) {
  std::string text;
  for (const auto& name : list) {
    if (name.is_string()) text += (text.empty() ? "" : ", ") + name.get<std::string>();
  }
  return text;
}

}  // namespace torc::ctl

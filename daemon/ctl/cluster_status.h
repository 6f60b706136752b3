// TORC.STATUS as JSON, with the members sorted by name. A plain function.
#pragma once

#include <expected>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "daemon/ctl/client.h"
#include "daemon/ctl/ring_check.h"

namespace torc::ctl {

// Runs a command that answers with a JSON document, and returns its text.
std::expected<std::string, std::string> fetch_document(Client& client, std::string_view command);
std::expected<nlohmann::json, std::string> fetch_object(Client& client, std::string_view command);
std::expected<LiveRing, std::string> fetch_ring(Client& client);

std::expected<nlohmann::json, std::string> fetch_status(Client& client);

// Of one of the members in a status.
MemberAddress address_of(const nlohmann::json& member);

// Whether the server is a Redis, and no daemon. One that denies INFO is taken for a Redis.
std::expected<bool, std::string> is_redis(Client& client);

// Empty for a Redis, for a daemon that is no member yet, and if the server does not tell.
std::string fetch_cluster_id(Client& client);

// An error, in the cluster's words, when a part of the keys can be neither read nor written.
std::expected<void, std::string> service_of(const nlohmann::json& status);

// Converts the expiries of one group of keys between the clocks and the time by which keys expire,
// which can be ahead of them (CONSISTENCY.md, Clocks). It asks when the first key needs that, and
// fails if the cluster cannot tell. Times are ms since the Unix epoch, and above 0.
class ExpiryLead {
 public:
  explicit ExpiryLead(Client& client) : client_(client) {}

  std::expected<long long, std::string> added_to(long long at_ms);
  std::expected<long long, std::string> taken_from(long long at_ms);
  // 0 until a key has needed it.
  uint64_t used_ms() const { return static_cast<uint64_t>(lead_ms_.value_or(0)); }

 private:
  std::expected<long long, std::string> lead_ms();

  Client& client_;
  std::optional<long long> lead_ms_;
};

// A line that says that this lead is taken off, and what to do if that is wrong. Empty for no lead.
std::string lead_warning(uint64_t lead_ms, const std::string& remedy);

// Reads an answer to TIME as ms since the Unix epoch. Returns nullopt for any other answer.
std::optional<long long> time_ms_in(const redisReply& time);
// The cluster's time since the Unix epoch. Waits 5 s at each daemon that does not know it.
std::expected<long long, std::string> fetch_time_ms(Client& client);

// "n1, n2" for a list of names in a status.
std::string names_in(const nlohmann::json& list);

}  // namespace torc::ctl

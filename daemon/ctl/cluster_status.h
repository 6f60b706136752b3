// TORC.STATUS as JSON, with the members sorted by name. A plain function.
#pragma once

#include <algorithm>
#include <climits>
#include <expected>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "daemon/ctl/client.h"

namespace torc::ctl {

// Runs a command that answers with a JSON document, and returns its text.
std::expected<std::string, std::string> fetch_document(Client& client, std::string_view command);

std::expected<nlohmann::json, std::string> fetch_status(Client& client);

// An error, in the cluster's words, when a part of the keys can be neither read nor written.
std::expected<void, std::string> service_of(const nlohmann::json& status);

// By how much the time of expiries is ahead of the clocks (CONSISTENCY.md, Clocks). Nullopt: the
// server does not tell, as a Redis.
std::optional<long long> fetch_expiry_lead_ms(Client& client);
// REQUIRES: neither is negative.
inline long long with_lead(long long expires_at_ms, long long lead_ms) {
  return std::min(expires_at_ms, LLONG_MAX - lead_ms) + lead_ms;
}

// The cluster's time since the Unix epoch. Waits 5 s at each daemon that does not know it.
std::expected<long long, std::string> fetch_time_ms(Client& client);

}  // namespace torc::ctl

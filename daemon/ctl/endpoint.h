// Where the tool connects: the addresses that people type, and those that a cluster tells of its
// members. No error repeats a password. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace torc::ctl {

struct Endpoint {
  std::string host;
  int port = 0;

  std::string to_string() const;
  bool operator==(const Endpoint&) const = default;
};

// "HOST:PORT" or "HOST"; IPv6 addresses in brackets.
std::expected<Endpoint, std::string> parse_endpoint(std::string_view text, int default_port = 7001);

// What a URL says besides its host and port.
struct UrlLogin {
  bool tls = false;
  std::string user{};
  std::string password{};
  std::optional<uint32_t> database{};

  bool operator==(const UrlLogin&) const = default;
};

struct Addresses {
  std::vector<Endpoint> endpoints{};
  UrlLogin login{};  // for all of them
};

// Endpoints and URLs between commas. A URL is redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or
// rediss://... for TLS, and its default port is 6379. The error names the invalid part.
std::expected<Addresses, std::string> parse_addresses(std::string_view list);

// With "***" for the password of each URL in it.
std::string without_passwords(std::string_view text);

// A member as its cluster tells it.
struct MemberAddress {
  std::string numeric;  // IP:PORT; empty if it is not known
  std::string host{};   // the name that it advertises, if any
};

}  // namespace torc::ctl

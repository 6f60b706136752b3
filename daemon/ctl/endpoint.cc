#include "daemon/ctl/endpoint.h"

#include <algorithm>
#include <utility>

#include "daemon/input/number.h"
#include "daemon/input/text.h"

namespace torc::ctl {
namespace {

constexpr int kRedisPort = 6379;
constexpr std::string_view kSchemeEnd = "://";
constexpr const char* kUrlForm = "redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE]";

// A '%' that no two hexadecimal digits follow stands for itself.
std::string percent_decoded(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    const bool may_be_code = text[at] == '%' && at + 2 < text.size();
    const auto code =
        may_be_code ? input::to_number<uint8_t>(text.substr(at + 1, 2), 16) : std::nullopt;
    bytes += code ? static_cast<char>(*code) : text[at];
    if (code) at += 2;
  }
  return bytes;
}

// Where the user and password end in what follows a scheme. People paste passwords as they are,
// with commas, slashes and '@', so it is the last '@' before the next URL.
size_t login_end(std::string_view text) {
  return text.substr(0, text.find(kSchemeEnd)).rfind('@');
}

// Leaves the comma in `list`.
std::string_view take_until_comma(std::string_view& list) {
  const std::string_view taken = list.substr(0, list.find(','));
  list.remove_prefix(taken.size());
  return input::trimmed(taken);
}

// Takes a URL off the front of `list`.
std::expected<Endpoint, std::string> take_url(std::string_view& list, UrlLogin& login) {
  const size_t scheme_end = list.find(kSchemeEnd);
  const std::string scheme = input::lower_case(input::trimmed(list.substr(0, scheme_end)));
  if (scheme != "redis" && scheme != "rediss") {
    return std::unexpected("bad address '" + scheme +
                           "://...': a URL begins with redis:// or rediss://");
  }
  login.tls = scheme == "rediss";
  list.remove_prefix(scheme_end + kSchemeEnd.size());
  if (const size_t end = login_end(list); end != std::string_view::npos) {
    const size_t colon = std::min(list.find(':'), end);
    login.user = percent_decoded(list.substr(0, colon));
    if (colon < end) login.password = percent_decoded(list.substr(colon + 1, end - colon - 1));
    list.remove_prefix(end + 1);
  }
  const std::string_view place = take_until_comma(list);
  if (place.contains('?')) {
    return std::unexpected(std::string("bad address: a URL takes no options after '?'; it is ") +
                           kUrlForm);
  }
  const size_t slash = std::min(place.find('/'), place.size());
  if (slash + 1 < place.size()) {
    login.database = input::to_number<uint32_t>(place.substr(slash + 1));
    if (!login.database) {
      return std::unexpected("bad address '" + std::string(place) +
                             "': the database must be a number");
    }
  }
  return parse_endpoint(place.substr(0, slash), kRedisPort);
}

}  // namespace

std::string Endpoint::to_string() const {
  const bool v6 = host.find(':') != std::string::npos;
  return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::expected<Endpoint, std::string> parse_endpoint(std::string_view text, int default_port) {
  const auto wrong = [&](std::string_view why) {
    return std::unexpected("bad address '" + std::string(text) + "': " + std::string(why));
  };
  const size_t colon = text.rfind(':');
  const bool has_port = colon != std::string_view::npos && !text.ends_with(']');
  std::string_view host = has_port ? text.substr(0, colon) : text;
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.contains(':')) {
    return wrong("an IPv6 address stands in brackets");
  }
  if (host.empty()) return wrong("the host is missing");
  if (!has_port) return Endpoint{std::string(host), default_port};
  const uint16_t port = input::to_number<uint16_t>(text.substr(colon + 1)).value_or(0);
  if (port == 0) return wrong("the port must be 1..65535");
  return Endpoint{std::string(host), port};
}

std::expected<Addresses, std::string> parse_addresses(std::string_view list) {
  Addresses addresses;
  std::optional<UrlLogin> shared;
  while (true) {
    const bool is_url = list.find(kSchemeEnd) < list.find(',');
    if (!is_url && login_end(list) != std::string_view::npos) {
      return std::unexpected(std::string("bad address: a user and a password stand in a URL, ") +
                             kUrlForm);
    }
    UrlLogin login;
    auto endpoint = is_url ? take_url(list, login) : parse_endpoint(take_until_comma(list));
    if (!endpoint) return std::unexpected(endpoint.error());
    if (is_url && shared && *shared != login) {
      return std::unexpected("bad addresses: the URLs differ in more than their hosts and ports");
    }
    if (is_url) shared = std::move(login);
    addresses.endpoints.push_back(*std::move(endpoint));
    if (list.empty()) break;
    list.remove_prefix(1);
  }
  addresses.login = shared.value_or(UrlLogin());
  return addresses;
}

std::string without_passwords(std::string_view text) {
  std::string shown;
  while (text.contains(kSchemeEnd)) {
    const size_t begin = text.find(kSchemeEnd) + kSchemeEnd.size();
    shown += text.substr(0, begin);
    text.remove_prefix(begin);
    const size_t end = login_end(text);
    const size_t colon = text.find(':');
    if (end == std::string_view::npos || colon > end) continue;
    shown.append(text.substr(0, colon)).append(":***");
    text.remove_prefix(end);
  }
  return shown.append(text);
}

}  // namespace torc::ctl

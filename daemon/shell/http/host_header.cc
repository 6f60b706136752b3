#include "daemon/shell/http/host_header.h"

#include <algorithm>

#include "daemon/input/text.h"
#include "membership/address.h"

namespace torc::shell {
namespace {

std::string dns_spelling(std::string_view name) {
  if (name.ends_with('.')) name.remove_suffix(1);
  return input::lower_case(name);
}

}  // namespace

bool is_own_host(std::string_view header, std::span<const std::string> names) {
  header = input::trimmed(header);
  if (header.empty()) return true;
  // The port says nothing: a tunnel or a proxy has its own.
  const std::string host =
      dns_spelling(header.ends_with(']') ? header : header.substr(0, header.rfind(':')));
  return host == "localhost" || Address::parse(host + ":80").has_value() ||
         std::ranges::find(names, host, dns_spelling) != names.end();
}

}  // namespace torc::shell

#include "daemon/shell/http/host_header.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace torc::shell::host_header_test {

TEST_CASE("host header: addresses, localhost and the daemon's names pass, and nothing like them") {
  const std::vector<std::string> names = {"db1.example", "Box."};
  for (const std::string header :
       {"", "127.0.0.1:7201", "10.0.0.1", "[::1]", "[fe80::1]:443", "localhost", "LOCALHOST.:1",
        "db1.example", "DB1.example.:7202", "box", "box:80 "}) {
    CAPTURE(header);
    CHECK(is_own_host(header, names));
  }
  for (const std::string header :
       {"other.example", "other.example:7201", "localhost.other.example", "127.0.0.1.other.example",
        "x.db1.example", "db1.example.other.example", "db1", "[other.example]", "[::1", ":7201",
        ".", "other.example:localhost"}) {
    CAPTURE(header);
    CHECK_FALSE(is_own_host(header, names));
  }
}

}  // namespace torc::shell::host_header_test

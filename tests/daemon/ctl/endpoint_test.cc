#include "daemon/ctl/endpoint.h"

#include <doctest/doctest.h>

namespace torc::ctl::endpoint_test {
namespace {

using Endpoints = std::vector<Endpoint>;

UrlLogin login_of(std::string_view list) {
  return parse_addresses(list).value().login;
}

TEST_CASE("endpoint: an address without a port has that of torc, and a URL that of Redis") {
  CHECK(parse_addresses("db1, [::1] ,10.0.0.2:7002").value().endpoints ==
        Endpoints{{"db1", 7001}, {"::1", 7001}, {"10.0.0.2", 7002}});
  CHECK(parse_addresses("redis://db1/,redis://[::1]:7000,db3").value().endpoints ==
        Endpoints{{"db1", 6379}, {"::1", 7000}, {"db3", 7001}});
}

TEST_CASE("endpoint: a URL tells TLS, user, password and database") {
  CHECK(login_of("redis://h") == UrlLogin{});
  CHECK(login_of("REDISS://u:p@h:1/15") == UrlLogin{true, "u", "p", 15});
  CHECK(login_of("redis://:p@h/0") == UrlLogin{false, "", "p", 0});
  CHECK(login_of("redis://u@h:1") == UrlLogin{.user = "u"});
  CHECK(login_of("redis://u:p@a,redis://u:p@b").password == "p");
}

TEST_CASE("endpoint: a password may be encoded, or pasted as it is") {
  CHECK(login_of("redis://u:a%40b%2f@h").password == "a@b/");
  CHECK(login_of("redis://u:a@b/c,d:e?100%@h").password == "a@b/c,d:e?100%");
}

TEST_CASE("endpoint: errors name the cause, and no password") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"redis://u:secret@h:0", "the port"},
      {"redis://u:secret@h/x", "the database"},
      {"redis://u:secret@", "the host"},
      {"redis://h?password=secret", "no options"},
      {"http://u:secret@h", "redis://"},
      {"u:secret@h", "stand in a URL"},
      {"redis://:secret@a,redis://b", "differ"},
      {"a,", "the host"},
      {"::1:7001", "brackets"}};
  for (const auto& [list, cause] : cases) {
    const auto parsed = parse_addresses(list);
    REQUIRE(!parsed);
    CAPTURE(parsed.error());
    CHECK(parsed.error().contains(cause));
    CHECK(!parsed.error().contains("secret"));
  }
}

TEST_CASE("endpoint: passwords are hidden in a command line") {
  CHECK(without_passwords("-credis://u:a@b@h:1,rediss://:c@i") ==
        "-credis://u:***@h:1,rediss://:***@i");
  CHECK(without_passwords("redis://u@h:1/2") == "redis://u@h:1/2");
  CHECK(without_passwords("parts/a:b@c") == "parts/a:b@c");
}

}  // namespace
}  // namespace torc::ctl::endpoint_test

// Which member a client is told, and in which words.
#include "daemon/node/sentinel/sentinel_answer.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

namespace torc::node::sentinel_answer_test {
namespace {

using enum SentinelRequest::Verb;

std::vector<Candidate> serving(uint64_t count) {
  std::vector<Candidate> all;
  for (uint64_t i = 1; i <= count; ++i) {
    const std::string name = "n" + std::to_string(i);
    all.push_back({.id = {i}, .name = name, .host = name + ".db", .port = 7001, .serves = true});
  }
  return all;
}

Address client(int i, int port = 9) {
  return Address::parse("10.1." + std::to_string(i / 256) + "." + std::to_string(i % 256) + ":" +
                        std::to_string(port))
      .value();
}

std::string said(const SentinelRequest& request, const std::vector<Candidate>& ranked) {
  const Reply reply =
      sentinel_answer(request, {.name = "torc", .self = {1}, .epoch = 7, .ranked = ranked});
  const auto* const error = std::get_if<ErrorReply>(&reply);
  return error != nullptr ? "error: " + error->message : std::get<TextReply>(reply).text;
}

TEST_CASE("sentinel: clients spread evenly, and only those of a member that goes get another") {
  const std::vector<Candidate> all = serving(5);
  std::vector<Candidate> without = all;
  without[2].serves = false;
  std::map<std::string, int> shares;
  std::map<std::string, int> heirs;
  for (int i = 0; i < 2000; ++i) {
    const std::string first = choose_for(client(i), all)->name;
    const std::string then = choose_for(client(i), without)->name;
    ++shares[first];
    if (first != then) ++heirs[then];
    REQUIRE((first == "n3") == (first != then));
    rank_for(client(i, 1234), without);
    REQUIRE(without.front().name == then);
  }
  CHECK(shares.size() == 5);
  for (const auto& [name, share] : shares) CHECK((share > 320 && share < 480));
  CHECK(heirs.size() == 4);
  for (const auto& [name, share] : heirs) CHECK((share > 60 && share < 140));
}

TEST_CASE("sentinel: a silent, marginal or private member is named only if no other serves") {
  for (const auto flaw : {&Candidate::is_silent, &Candidate::is_marginal, &Candidate::is_private}) {
    std::vector<Candidate> two = serving(2);
    two[0].*flaw = true;
    for (int i = 0; i < 20; ++i) CHECK(choose_for(client(i), two)->name == "n2");
    two[1].serves = false;
    CHECK(choose_for(client(0), two)->name == "n1");
    two[0].serves = false;
    CHECK(choose_for(client(0), two) == nullptr);
  }
}

TEST_CASE("sentinel: the answers have the forms of Redis") {
  std::vector<Candidate> three = serving(3);
  three[2].serves = false;
  CHECK(said({kAddress, "torc"}, three) == "*2\r\n$5\r\nn1.db\r\n$4\r\n7001\r\n");
  const std::string master = said({kMaster, "torc"}, three);
  CHECK(master.starts_with("*20\r\n$4\r\nname\r\n$4\r\ntorc\r\n$2\r\nip\r\n$5\r\nn1.db\r\n"));
  CHECK(master.contains("num-other-sentinels\r\n$1\r\n2\r\n"));
  std::string masters = "*17\r\n" + master;
  for (int i = 1; i <= 16; ++i) masters += said({kMaster, "torc-" + std::to_string(i)}, three);
  CHECK(said({kMasters}, three) == masters);
  CHECK(masters.contains("name\r\n$7\r\ntorc-16\r\n"));
  CHECK(said({kRole}, {})
            .starts_with("*2\r\n$8\r\nsentinel\r\n*17\r\n$4\r\ntorc\r\n$6\r\ntorc-1\r\n"));
  CHECK(said({kMaster, "torc", {}, Protocol::kResp3}, three) == "%10" + master.substr(3));
  const std::string others = said({kSentinels, "torc"}, three);
  CHECK(others.starts_with("*2\r\n*10\r\n$4\r\nname\r\n$2\r\nn2\r\n"));
  CHECK(others.ends_with("s_down,sentinel,disconnected\r\n"));
  CHECK(said({kSentinels, "torc"}, serving(40)).starts_with("*16\r\n"));
  CHECK(said({kReplicas, "torc"}, three) == "*0\r\n");
  CHECK(said({kCheckQuorum, "torc"}, three) == "+OK 2 usable Sentinels\r\n");
  CHECK(said({kMyId}, three).starts_with("$40\r\n"));

  for (const char* name : {"other", "torc-", "torc-0", "torc-01", "torc-17"})
    CHECK(said({kAddress, name}, three) == "*-1\r\n");
  CHECK(said({kAddress, "other", {}, Protocol::kResp3}, three) == "_\r\n");
  for (const auto verb : {kMaster, kReplicas, kSentinels, kCheckQuorum})
    CHECK(said({verb, "other"}, three) == "error: No such master with that name");
}

TEST_CASE("sentinel: the Sentinel port lists only Sentinel ports") {
  std::vector<Candidate> three = serving(3);
  three[2].sentinel_port = 26379;
  SentinelRequest request{kSentinels, "torc-2"};
  CHECK_FALSE(said(request, three).contains("26379"));
  request.is_sentinel_port = true;
  const std::string others = said(request, three);
  CHECK(others.starts_with("*1\r\n"));
  CHECK(others.contains("n3.db\r\n$4\r\nport\r\n$5\r\n26379\r\n"));
}

TEST_CASE("sentinel: without a master the answers send libraries on to the next Sentinel") {
  CHECK(said({kAddress, "torc"}, {}) == "*-1\r\n");
  CHECK(said({kMasters}, {}) == "*0\r\n");
  CHECK(said({kSentinels, "torc"}, {}) == "*0\r\n");
  CHECK(said({kMaster, "torc"}, {}).starts_with("error: this daemon cannot tell"));
  CHECK(said({kCheckQuorum, "torc"}, {}).starts_with("-NOQUORUM "));
}

}  // namespace
}  // namespace torc::node::sentinel_answer_test

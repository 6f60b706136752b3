#include "daemon/node/sentinel/sentinel_answer.h"

#include <algorithm>
#include <cassert>
#include <format>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/sentinel/master_names.h"
#include "daemon/node/values/reply.h"

namespace torc::node {

namespace {

constexpr std::string_view kNoMasterWords =
    "this daemon cannot tell which member serves: it is starting, or reaches too few of them";

// 40 hexadecimal digits, as Redis has them.
std::string run_id_of(NodeId member) {
  constexpr size_t kRunIdDigits = 40;
  std::string id = member.to_string();
  id.resize(kRunIdDigits, '0');
  return id;
}

void write_fields(std::initializer_list<std::pair<std::string_view, std::string>> fields,
                  ReplyWriter& writer) {
  writer.map(fields.size());
  for (const auto& [name, value] : fields) {
    writer.bulk(name);
    writer.bulk(value);
  }
}

// Libraries keep what they are told, so members that join or leave are left out.
std::vector<const Candidate*> other_sentinels(const SentinelFacts& facts) {
  std::vector<const Candidate*> others;
  for (const Candidate& one : facts.ranked) {
    if (one.id != facts.self && !one.is_marginal && others.size() < kSentinelsListedMax)
      others.push_back(&one);
  }
  return others;
}

void write_master(const SentinelFacts& facts, uint32_t number, ReplyWriter& writer) {
  const Candidate& master = *facts.master(number);
  const size_t others = other_sentinels(facts).size();
  write_fields({{"name", master_name(facts.name, number)},
                {"ip", master.host},
                {"port", std::to_string(master.port)},
                {"runid", run_id_of(master.id)},
                {"flags", "master"},
                {"role-reported", "master"},
                {"config-epoch", std::to_string(facts.epoch)},
                {"num-slaves", "0"},
                {"num-other-sentinels", std::to_string(others)},
                {"quorum", std::to_string((others + 1) / 2 + 1)}},
               writer);
}

// A client of the Sentinel port may refuse any other, so it is told only of such ports.
void write_sentinels(const SentinelFacts& facts, bool is_sentinel_port, ReplyWriter& writer) {
  std::vector<const Candidate*> others = other_sentinels(facts);
  if (is_sentinel_port)
    std::erase_if(others, [](const Candidate* one) { return one->sentinel_port == 0; });
  writer.array(others.size());
  for (const Candidate* const one : others) {
    write_fields({{"name", one->name},
                  {"ip", one->host},
                  {"port", std::to_string(is_sentinel_port ? one->sentinel_port : one->port)},
                  {"runid", run_id_of(one->id)},
                  {"flags", one->serves ? "sentinel" : "s_down,sentinel,disconnected"}},
                 writer);
  }
}

}  // namespace

Reply sentinel_answer(const SentinelRequest& request, const SentinelFacts& facts) {
  using enum SentinelRequest::Verb;
  const bool has_name = request.verb != kMasters && request.verb != kMyId && request.verb != kRole;
  const std::optional<uint32_t> number = has_name ? master_number(facts.name, request.name) : 0;
  if (!number && request.verb != kAddress)
    return ErrorReply{ErrorReply::kError, "No such master with that name"};
  const Candidate* const master = number ? facts.master(*number) : nullptr;
  TextReply reply;
  ReplyWriter writer(reply.text, request.protocol);
  switch (request.verb) {
    case kAddress:
      if (master == nullptr) {
        writer.null_array();
        break;
      }
      writer.array(2);
      writer.bulk(master->host);
      writer.bulk(std::to_string(master->port));
      break;
    case kMaster:
      // At the flag s_down, node-redis would ask the same Sentinel again.
      if (master == nullptr)
        return ErrorReply{ErrorReply::kUnavailable, std::string(kNoMasterWords)};
      write_master(facts, *number, writer);
      break;
    case kMasters: {
      const uint32_t count = master != nullptr ? 1 + kNumberedMasters : 0;
      writer.array(count);
      for (uint32_t each = 0; each < count; ++each) write_master(facts, each, writer);
      break;
    }
    case kReplicas:  // a library would refuse one that says that it is a master
      writer.array(0);
      break;
    case kSentinels:
      write_sentinels(facts, request.is_sentinel_port, writer);
      break;
    case kCheckQuorum:
      if (master == nullptr) {
        writer.error("NOQUORUM " + std::string(kNoMasterWords));
        break;
      }
      writer.simple("OK " +
                    std::to_string(std::ranges::count(facts.ranked, true, &Candidate::serves)) +
                    " usable Sentinels");
      break;
    case kMyId:
      if (!facts.self) return ErrorReply{ErrorReply::kUnavailable, "this daemon is starting"};
      writer.bulk(run_id_of(facts.self));
      break;
    case kRole:
      writer.array(2);
      writer.bulk("sentinel");
      writer.array(1 + kNumberedMasters);
      for (uint32_t each = 0; each <= kNumberedMasters; ++each)
        writer.bulk(master_name(facts.name, each));
      break;
    case kInfo:
      assert(false && "the Node answers INFO");
      break;
  }
  return reply;
}

std::vector<std::string> master_summaries(const SentinelFacts& facts) {
  std::vector<std::string> lines;
  if (facts.master(0) == nullptr) return lines;
  const size_t sentinels = 1 + other_sentinels(facts).size();
  for (uint32_t number = 0; number <= kNumberedMasters; ++number) {
    const Candidate& master = *facts.master(number);
    lines.push_back(std::format("name={},status=ok,address={}:{},slaves=0,sentinels={}",
                                master_name(facts.name, number), master.host, master.port,
                                sentinels));
  }
  return lines;
}

}  // namespace torc::node

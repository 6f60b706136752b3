// `torc slowlog` asks each member for its slow log, and prints the newest entries of all.
#include <absl/strings/escaping.h>
#include <utf8.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/ctl/cluster_status.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/files.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/terminal.h"
#include "daemon/ctl/top_text.h"
#include "daemon/ctl/wording.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

struct SlowEntry {
  std::string member;
  int64_t id = 0;
  int64_t unix_seconds = 0;
  int64_t us = 0;
  std::vector<std::string> words{};
  std::string client;
  std::string client_name;
  // A daemon of the previous release does not tell these three.
  std::optional<int64_t> key_us{};
  std::optional<int64_t> daemons_us{};
  std::optional<int64_t> running_us{};
};

std::optional<SlowEntry> parse_slow_entry(const std::string& member, const redisReply& reply) {
  constexpr size_t kPlainFields = 6;
  constexpr size_t kTimedFields = 9;
  const auto fields = parts_of(reply);
  if (fields.size() < kPlainFields) return std::nullopt;
  SlowEntry entry{.member = member,
                  .id = fields[0]->integer,
                  .unix_seconds = fields[1]->integer,
                  .us = fields[2]->integer,
                  .client = std::string(text_of(*fields[4])),
                  .client_name = std::string(text_of(*fields[5]))};
  for (const redisReply* const word : parts_of(*fields[3]))
    entry.words.emplace_back(text_of(*word));
  if (fields.size() >= kTimedFields) {
    entry.key_us = fields[6]->integer;
    entry.daemons_us = fields[7]->integer;
    entry.running_us = fields[8]->integer;
  }
  return entry;
}

// Returns the newest `count` entries of this member of a status, the newest first.
std::expected<std::vector<SlowEntry>, std::string> slow_log_of(const Client& client,
                                                               const Json& member, uint32_t count) {
  const std::string name = text_field(member, "name");
  if (text_field(member, "liveness") != "alive") return std::unexpected("it is down");
  auto daemon = client.connect_to(address_of(member));
  if (!daemon) return std::unexpected(daemon.error());
  // A member may take clients only at 127.0.0.1 of its machine, where another daemon runs here.
  const auto info = daemon->run({"INFO", "cluster"});
  if (!info) return std::unexpected(info.error());
  if (info_field(text_of(**info), "torc_id") != text_field(member, "id"))
    return std::unexpected("another server answers at its address");

  const std::string wanted = std::to_string(count);
  auto reply = daemon->run({"SLOWLOG", "GET", wanted, "WITHTIMES"});
  // The previous release has no WITHTIMES.
  if (!reply && reply.error().contains("wrong number of arguments"))
    reply = daemon->run({"SLOWLOG", "GET", wanted});
  if (!reply) return std::unexpected(reply.error());
  std::vector<SlowEntry> entries;
  for (const redisReply* const fields : parts_of(**reply)) {
    auto entry = parse_slow_entry(name, *fields);
    if (!entry) return std::unexpected("the answer to SLOWLOG is not understood");
    entries.push_back(*std::move(entry));
  }
  return entries;
}

std::string command_line_of(const std::vector<std::string>& words) {
  std::string line;
  for (const std::string& word : words) {
    if (!line.empty()) line += ' ';
    line += word_text(word);
  }
  return line;
}

std::string slow_log_table(const std::vector<SlowEntry>& entries) {
  using enum Table::Align;
  const auto ms = [](std::optional<int64_t> us) {
    return us ? std::format("{:.1f}", static_cast<double>(*us) / 1000) : "-";
  };
  Table table({{"TIME (UTC)"},
               {"MEMBER"},
               {"MS", kRight},
               {"KEY", kRight},
               {"DAEMONS", kRight},
               {"RUNNING", kRight},
               {"CLIENT"},
               {"COMMAND"}});
  for (const SlowEntry& entry : entries) {
    const std::chrono::sys_seconds time{std::chrono::seconds(entry.unix_seconds)};
    table.add({std::format("{:%F %T}", time), printable(entry.member), ms(entry.us),
               ms(entry.key_us), ms(entry.daemons_us), ms(entry.running_us),
               printable(entry.client_name.empty() ? entry.client : entry.client_name),
               command_line_of(entry.words)});
  }
  return table.to_string();
}

Json slow_log_json(const std::vector<SlowEntry>& entries) {
  const auto or_null = [](std::optional<int64_t> us) { return us ? Json(*us) : Json(); };
  Json list = Json::array();
  for (const SlowEntry& entry : entries) {
    Json json = {{"member", entry.member},
                 {"id", entry.id},
                 {"time", entry.unix_seconds},
                 {"us", entry.us},
                 {"key_us", or_null(entry.key_us)},
                 {"daemons_us", or_null(entry.daemons_us)},
                 {"running_us", or_null(entry.running_us)},
                 {"client", entry.client},
                 {"client_name", entry.client_name}};
    const auto is_text = [](const std::string& word) { return utf8::is_valid(word); };
    if (std::ranges::all_of(entry.words, is_text)) {
      json["words"] = entry.words;
    } else {
      for (const std::string& word : entry.words)
        json["words_base64"].push_back(absl::Base64Escape(word));
    }
    list.push_back(std::move(json));
  }
  return list;
}

}  // namespace

Outcome slowlog(Client& client, uint32_t count, bool json) {
  const auto status = fetch_status(client);
  if (!status) return std::unexpected(status.error());
  std::vector<SlowEntry> entries;
  bool has_any_log = false;
  for (const Json& member : status->at("members")) {
    auto log = slow_log_of(client, member, count);
    if (log) {
      entries.append_range(*log);
      has_any_log = true;
    } else {
      print("the slow log of " + printable(text_field(member, "name")) +
                " is left out: " + log.error() + "\n",
            stderr);
    }
  }
  if (!has_any_log) return std::unexpected("no member has shown its slow log");

  std::ranges::stable_sort(entries, std::greater(), &SlowEntry::unix_seconds);
  if (entries.size() > count) entries.resize(count);
  if (json) {
    print_json(slow_log_json(entries), true);
  } else {
    print(entries.empty() ? "no slow commands\n" : slow_log_table(entries));
  }
  return {};
}

}  // namespace torc::ctl

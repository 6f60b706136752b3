#include "daemon/ctl/top_text.h"

#include <algorithm>
#include <cmath>
#include <format>
#include <functional>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/migration_text.h"
#include "daemon/ctl/table.h"
#include "daemon/ctl/wording.h"
#include "daemon/input/number.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;
using enum Table::Align;

uint64_t parse_number(std::string_view text) {
  return input::to_number<uint64_t>(text).value_or(0);
}

// "50=3,100=1,inf=2"
LatencyCounts parse_latencies(std::string_view text) {
  LatencyCounts counts;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    const size_t equals = part.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string_view end = part.substr(0, equals);
    counts[end == "inf" ? std::numeric_limits<uint64_t>::max() : parse_number(end)] +=
        parse_number(part.substr(equals + 1));
  }
  return counts;
}

uint64_t difference(uint64_t now, uint64_t earlier) {
  return now >= earlier ? now - earlier : now;
}

LatencyCounts difference(const LatencyCounts& now, const LatencyCounts& earlier) {
  LatencyCounts counts;
  for (const auto& [end, count] : now) {
    const auto before = earlier.find(end);
    counts[end] = difference(count, before == earlier.end() ? 0 : before->second);
  }
  return counts;
}

std::string text_in(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return "-";
  return found->is_string() ? found->get<std::string>() : found->dump();
}

std::string rate(uint64_t count, double seconds) {
  return std::to_string(std::llround(static_cast<double>(count) / seconds));
}

std::string ms(const LatencyCounts& counts, double share) {
  const uint64_t us = quantile_us(counts, share);
  if (us == 0) return "-";
  if (us == std::numeric_limits<uint64_t>::max()) return ">7000";
  return std::format("{:g}", static_cast<double>(us) / 1000);
}

Traffic sum(const TrafficByMember& traffic) {
  Traffic all;
  for (const auto& [name, one] : traffic) all.add(one);
  return all;
}

std::string rates_text(const Traffic& all, double seconds) {
  return rate(all.reads, seconds) + " reads/s (p50 " + ms(all.read_latencies, 0.5) + " ms, p99 " +
         ms(all.read_latencies, 0.99) + " ms), " + rate(all.writes, seconds) + " writes/s (p50 " +
         ms(all.write_latencies, 0.5) + " ms, p99 " + ms(all.write_latencies, 0.99) + " ms), " +
         rate(all.errors, seconds) + " errors/s";
}

// Its beginning, as text that a terminal only shows.
std::string hot_key_text(std::string_view key) {
  constexpr size_t kBytesShown = 60;
  std::string text(key.substr(0, kBytesShown));
  std::ranges::replace_if(text, [](char byte) { return byte < ' ' || byte > '~'; }, '?');
  return key.size() > kBytesShown ? text + "..." : text;
}

// The most used first, each with its requests per second.
std::vector<std::pair<std::string, std::string>> hottest(const Traffic& all, size_t count) {
  std::multimap<uint64_t, std::string_view, std::greater<>> by_rate;
  for (const auto& [key, requests] : all.hot_keys) by_rate.emplace(requests, key);
  std::vector<std::pair<std::string, std::string>> shown;
  for (const auto& [requests, key] : by_rate) {
    if (shown.size() == count) break;
    shown.emplace_back(hot_key_text(key), std::to_string(requests));
  }
  return shown;
}

}  // namespace

std::string_view info_field(std::string_view info, std::string_view name) {
  const std::string begin = "\n" + std::string(name) + ":";
  const size_t at = info.find(begin);
  if (at == std::string_view::npos) return {};
  const std::string_view rest = info.substr(at + begin.size());
  return rest.substr(0, rest.find_first_of("\r\n"));
}

Traffic Traffic::parse(std::string_view info) {
  return {.reads = parse_number(info_field(info, "torc_gets")),
          .writes = parse_number(info_field(info, "torc_puts")),
          .errors = parse_number(info_field(info, "torc_unavailable")) +
                    parse_number(info_field(info, "torc_timeouts")),
          .read_latencies = parse_latencies(info_field(info, "latency_reads_us")),
          .write_latencies = parse_latencies(info_field(info, "latency_writes_us"))};
}

void Traffic::add(const Traffic& other) {
  reads += other.reads;
  writes += other.writes;
  errors += other.errors;
  for (const auto& [end, count] : other.read_latencies) read_latencies[end] += count;
  for (const auto& [end, count] : other.write_latencies) write_latencies[end] += count;
  for (const auto& [key, requests] : other.hot_keys) hot_keys[key] += requests;
}

Traffic Traffic::since(const Traffic& earlier) const {
  return {.reads = difference(reads, earlier.reads),
          .writes = difference(writes, earlier.writes),
          .errors = difference(errors, earlier.errors),
          .read_latencies = difference(read_latencies, earlier.read_latencies),
          .write_latencies = difference(write_latencies, earlier.write_latencies),
          .hot_keys = hot_keys};
}

uint64_t quantile_us(const LatencyCounts& counts, double share) {
  uint64_t all = 0;
  for (const auto& [end, count] : counts) all += count;
  uint64_t seen = 0;
  for (const auto& [end, count] : counts) {
    seen += count;
    if (seen > 0 && static_cast<double>(seen) >= share * static_cast<double>(all)) return end;
  }
  return 0;
}

TrafficByMember since(const TrafficByMember& now, const TrafficByMember& earlier) {
  TrafficByMember difference;
  for (const auto& [name, traffic] : now) {
    const auto before = earlier.find(name);
    // What a daemon did before it was first asked does not count.
    if (before != earlier.end()) difference.emplace(name, traffic.since(before->second));
  }
  return difference;
}

std::string top_line(const Json& status, const TrafficByMember& traffic, double seconds) {
  std::string line = rates_text(sum(traffic), seconds) + "; " + text_in(status, "service");
  const size_t alarms = status.value("alarms", Json::array()).size();
  if (alarms > 0) line += "; " + counted(alarms, "alarm");
  if (status.value("transition", Json()).is_object()) line += "; " + migration_line(status);
  for (const auto& [key, per_second] : hottest(sum(traffic), 1))
    line += "; hottest key, " + per_second + "/s: " + key;
  return line + "\n";
}

std::string top_picture(const Json& status, const TrafficByMember& traffic, double seconds) {
  std::string text = text_in(status, "service") + "\n" + rates_text(sum(traffic), seconds) + "\n";
  for (const Json& alarm : status.value("alarms", Json::array())) {
    text += "ALARM  " + alarm_text(alarm) + "\n";
  }
  if (status.value("transition", Json()).is_object())
    text += "moving " + migration_line(status) + "\n";
  Table members({{"NAME"},
                 {"STATE"},
                 {"READS/S", kRight},
                 {"P99 MS", kRight},
                 {"WRITES/S", kRight},
                 {"P99 MS", kRight},
                 {"~KEYS", kRight},
                 {"~BYTES", kRight},
                 {"EPOCH", kRight}});
  for (const Json& member : status.value("members", Json::array())) {
    const std::string name = text_in(member, "name");
    const auto at = traffic.find(name);
    const bool is_known = at != traffic.end();
    members.add({name, state_text(member), is_known ? rate(at->second.reads, seconds) : "-",
                 is_known ? ms(at->second.read_latencies, 0.99) : "-",
                 is_known ? rate(at->second.writes, seconds) : "-",
                 is_known ? ms(at->second.write_latencies, 0.99) : "-", text_in(member, "keys"),
                 stored_bytes_text(member), epoch_text(member)});
  }
  text += "\n" + members.to_string();
  const auto keys = hottest(sum(traffic), 5);
  Table hot({{"REQUESTS/S", kRight}, {"HOTTEST KEYS"}});
  for (const auto& [key, per_second] : keys) hot.add({per_second, key});
  return keys.empty() ? text : text + "\n" + hot.to_string();
}

}  // namespace torc::ctl

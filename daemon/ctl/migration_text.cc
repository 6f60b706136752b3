#include "daemon/ctl/migration_text.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <format>
#include <nlohmann/json.hpp>

#include "daemon/ctl/table.h"

namespace torc::ctl {
namespace {

using Json = nlohmann::json;

constexpr size_t kBarWidth = 40;

// Null when it is not there.
Json field(const Json& object, const char* name) {
  return object.is_object() ? object.value(name, Json()) : Json();
}

double number(const Json& value) {
  return value.is_number() ? std::max(0.0, value.get<double>()) : 0;
}

std::string text(const Json& value) {
  return value.is_string() ? value.get<std::string>() : value.is_null() ? "?" : value.dump();
}

std::string list(const Json& names) {
  std::string all;
  for (const Json& name : names.is_array() ? names : Json::array()) {
    all += (all.empty() ? "" : ", ") + text(name);
  }
  return all;
}

// Copies that are made, 0 to 1.
double share(const Json& progress) {
  const double total = number(field(progress, "total"));
  return total > 0 ? std::min(1.0, number(field(progress, "copied")) / total) : 0;
}

std::string percent(double share) {
  return std::to_string(static_cast<int>(std::floor(share * 100))) + " %";
}

std::string copies(const Json& progress) {
  return text(field(progress, "copied")) + " of " + text(field(progress, "total"));
}

// Where the moving of data stands, from the bytes to the time.
std::string pace(const Json& progress) {
  const bool is_paused = field(progress, "paused") == Json(true);
  return bytes_text(field(progress, "bytes_done")) + " of " +
         bytes_text(field(progress, "bytes_total")) + ", " +
         (is_paused ? "paused"
                    : bytes_text(field(progress, "rate")) + "/s, " +
                          seconds_text(field(progress, "eta_s")) + " left");
}

std::string throttle(const Json& migration) {
  return "at most " + bytes_text(field(migration, "rate_max")) + "/s for each stream" +
         (field(migration, "paused") == Json(true) ? ", paused" : "");
}

}  // namespace

std::string bytes_text(const Json& bytes) {
  if (!bytes.is_number()) return "?";
  double value = number(bytes);
  constexpr std::array kNames = {"B", "kB", "MB", "GB", "TB"};
  size_t unit = 0;
  while (value >= 1000 && unit + 1 < kNames.size()) {
    value /= 1000;
    ++unit;
  }
  return std::format("{:.{}f} {}", value, unit == 0 || value >= 100 ? 0 : 1, kNames[unit]);
}

std::string seconds_text(const Json& seconds) {
  if (!seconds.is_number()) return "?";
  const auto all = static_cast<uint64_t>(std::min(number(seconds), 1e9));
  if (all < 60) return std::to_string(all) + " s";
  if (all < 3600) return std::to_string(all / 60) + " min " + std::to_string(all % 60) + " s";
  return std::to_string(all / 3600) + " h " + std::to_string(all / 60 % 60) + " min";
}

std::string migration_line(const Json& migration) {
  const Json transition = field(migration, "transition");
  if (!transition.is_object()) return "no data is being moved (" + throttle(migration) + ")";
  return "epoch " + text(field(transition, "epoch")) + ": " + percent(share(transition)) + ", " +
         copies(transition) + " copies of partitions, " + pace(transition) + "; waits for " +
         list(field(transition, "waits_for"));
}

std::string migration_picture(const Json& migration) {
  const Json transition = field(migration, "transition");
  if (!transition.is_object()) return migration_line(migration) + "\n";
  const double done = share(transition);
  const auto full = static_cast<size_t>(done * kBarWidth);
  std::string out = "[" + std::string(full, '#') + std::string(kBarWidth - full, '.') + "] " +
                    percent(done) + "  " + pace(transition) + "\n" + "moving     " +
                    copies(transition) + " copies of partitions, since epoch " +
                    text(field(transition, "epoch")) + "\n" + "throttle   " + throttle(migration) +
                    "\n";
  const Json waits_for = field(transition, "waits_for");
  for (const Json& what : waits_for.is_array() ? waits_for : Json::array()) {
    out += "waits for  " + text(what) + "\n";
  }
  using enum Table::Align;
  Table rows({{"NAME"}, {"COPIED", kRight}, {"BYTES", kRight}, {"RATE", kRight}, {"LEFT", kRight}});
  const Json members = field(transition, "members");
  for (const Json& member : members.is_array() ? members : Json::array()) {
    rows.add({text(field(member, "name")), copies(member), bytes_text(field(member, "bytes_done")),
              bytes_text(field(member, "rate")) + "/s", seconds_text(field(member, "eta_s"))});
  }
  return out + "\n" + rows.to_string();
}

}  // namespace torc::ctl

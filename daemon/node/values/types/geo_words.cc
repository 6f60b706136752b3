#include "daemon/node/values/types/geo_words.h"

#include <cmath>
#include <format>
#include <string>

namespace torc::node::commands {

geo::Position position_at(Call& call, size_t i) {
  const geo::Position position{call.score(i), call.score(i + 1)};
  if (std::fabs(position.longitude) > geo::kLongitudeMax ||
      std::fabs(position.latitude) > geo::kLatitudeMax) {
    call.fail(std::format("ERR invalid longitude,latitude pair {:f},{:f}", position.longitude,
                          position.latitude));
  }
  return call.failed() ? geo::Position() : position;
}

double meters_of_unit_at(Call& call, size_t i) {
  if (call.is(i, "KM")) return 1000;
  if (call.is(i, "FT")) return 0.3048;
  if (call.is(i, "MI")) return 1609.34;
  if (!call.is(i, "M")) call.fail("ERR unsupported unit provided. please use M, KM, FT, MI");
  return 1;
}

void show_position(Call& call, geo::Position position) {
  call.reveal();
  if (call.reply_bytes() > call.keyspace.room) call.fail(kTooMuch);
  call.reply.array(2);
  for (const double degrees : {position.longitude, position.latitude}) {
    const std::string text = float_text(degrees).value_or("");
    call.reply.protocol() == Protocol::kResp2 ? call.reply.bulk(text)
                                              : call.reply.raw("," + text + "\r\n");
  }
}

void show_distance(Call& call, double distance) {
  const int64_t rounded = std::llrint(distance * 10'000);
  call.show(std::format("{}.{:04}", rounded / 10'000, rounded % 10'000));
}

}  // namespace torc::node::commands

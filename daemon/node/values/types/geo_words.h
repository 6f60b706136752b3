// The words that the geo commands share, in their arguments and in their replies. Each reader fails
// the call if the words are wrong. Pure.
#pragma once

#include "daemon/node/values/call.h"
#include "daemon/node/values/types/geohash.h"

namespace torc::node::commands {

// Returns the position whose longitude is word `i`, and whose latitude is the next word.
geo::Position position_at(Call& call, size_t i);
// Returns the length in meters of the unit in word `i`: M, KM, FT or MI.
double meters_of_unit_at(Call& call, size_t i);

void show_position(Call& call, geo::Position position);
void show_distance(Call& call, double distance);

}  // namespace torc::node::commands

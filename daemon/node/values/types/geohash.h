// Positions on the earth as scores of a sorted set, and the distances between them. A score is a
// geohash of 52 bits, which interleaves the bits of a cell's column and row, so that each square of
// cells is one range of scores. The arithmetic rounds as that of Redis does. Pure.
#pragma once

#include <cstdint>
#include <numbers>
#include <string>
#include <vector>

namespace torc::node::geo {

constexpr double kLongitudeMax = 180;
constexpr double kLatitudeMax = 85.05112878;  // The Web Mercator map ends here.
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// A position is given in degrees.
struct Position {
  double longitude = 0;
  double latitude = 0;
};

// REQUIRES: the position is within kLongitudeMax and kLatitudeMax.
double score_of(Position position);
// Returns the centre of the score's cell. Any score gives some position.
Position position_of(double score);
// Returns the standard geohash, in 11 characters.
std::string text_of(Position position);

// Returns the distance on a sphere, by the haversine formula.
double meters_between(Position from, Position to);

// A longitude beyond the limit wraps around to the other side of the map.
struct Bounds {
  Position south_west;
  Position north_east;
};
// Returns bounds that contain everything within these distances east, west, north and south of the
// centre.
Bounds bounds_around(Position centre, double east_meters, double north_meters);

// The range includes `begin`, but not `end`.
struct ScoreRange {
  double begin = 0;
  double end = 0;
};
// Returns at most 16 ranges, in ascending order, that contain the scores of all positions within
// the bounds.
std::vector<ScoreRange> ranges_covering(const Bounds& bounds);

}  // namespace torc::node::geo

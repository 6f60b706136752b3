// Positions on the earth as scores of a sorted set, and the distances between them. A score is a
// geohash of 52 bits: the bits of a cell's column and row in turn, so that each square of cells is
// one range of scores. The arithmetic rounds as that of Redis does. Pure.
#pragma once

#include <cstdint>
#include <numbers>
#include <string>
#include <vector>

namespace torc::node::geo {

constexpr double kLongitudeMax = 180;
constexpr double kLatitudeMax = 85.05112878;  // where the Web Mercator map ends
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// In degrees.
struct Position {
  double longitude = 0;
  double latitude = 0;
};

// REQUIRES: it is within the two limits.
double score_of(Position position);
// The centre of the cell. Any score gives some position.
Position position_of(double score);
// The standard geohash, in 11 characters.
std::string text_of(Position position);

// On a sphere, by the haversine formula.
double meters_between(Position from, Position to);

// Longitudes beyond the limit go on at the other side of the map.
struct Bounds {
  Position south_west;
  Position north_east;
};
// Has all that lies at most so far east or west of the centre, and so far north or south.
Bounds bounds_around(Position centre, double east_meters, double north_meters);

// From `begin` up to, and without, `end`.
struct ScoreRange {
  double begin = 0;
  double end = 0;
};
// At most 16 ranges, in ascending order, that have the scores of all positions within the bounds.
std::vector<ScoreRange> ranges_covering(const Bounds& bounds);

}  // namespace torc::node::geo

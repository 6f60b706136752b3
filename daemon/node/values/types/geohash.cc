#include "daemon/node/values/types/geohash.h"

#include <algorithm>
#include <cmath>
#include <string_view>

namespace torc::node::geo {
namespace {

constexpr double kEarthRadiusMeters = 6372797.560856;
// Each axis has so many cells. Its very end gets the number behind the last cell.
constexpr uint32_t kCells = 1 << 26;

// Returns the cell of a coordinate on an axis that runs from -`limit` to `limit`.
uint32_t cell_of(double degrees, double limit) {
  return static_cast<uint32_t>((std::clamp(degrees, -limit, limit) + limit) / (2 * limit) * kCells);
}

double centre_of(uint32_t cell, double limit) {
  const auto edge = [limit](double number) { return number / kCells * (2 * limit) - limit; };
  return std::min((edge(cell) + edge(cell + 1.0)) / 2, limit);
}

// Moves each bit n to bit 2n.
uint64_t spread(uint64_t bits) {
  bits = (bits | bits << 16) & 0x0000ffff0000ffff;
  bits = (bits | bits << 8) & 0x00ff00ff00ff00ff;
  bits = (bits | bits << 4) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits << 2) & 0x3333333333333333;
  return (bits | bits << 1) & 0x5555555555555555;
}

// This is the inverse of spread().
uint32_t even_bits(uint64_t bits) {
  bits &= 0x5555555555555555;
  bits = (bits | bits >> 1) & 0x3333333333333333;
  bits = (bits | bits >> 2) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits >> 4) & 0x00ff00ff00ff00ff;
  bits = (bits | bits >> 8) & 0x0000ffff0000ffff;
  return static_cast<uint32_t>(bits | bits >> 16);
}

uint64_t interleaved(uint32_t column, uint32_t row) {
  return spread(column) << 1 | spread(row);
}

// A span of cells on one axis, which includes both `first` and `last`.
struct CellSpan {
  uint32_t first = 0;
  uint32_t last = 0;

  static CellSpan of(double low, double high, double limit) {
    return {cell_of(low, limit), cell_of(high, limit)};
  }
  // Returns how many squares with a side of 2^`level` cells the span touches.
  uint64_t squares(int level) const { return (last >> level) - (first >> level) + 1; }
};

}  // namespace

double score_of(Position position) {
  return static_cast<double>(interleaved(cell_of(position.longitude, kLongitudeMax),
                                         cell_of(position.latitude, kLatitudeMax)));
}

Position position_of(double score) {
  const auto bits =
      static_cast<uint64_t>(score < 0x1p63 ? static_cast<int64_t>(std::max(score, -0x1p63)) : 0);
  return {centre_of(even_bits(bits >> 1), kLongitudeMax), centre_of(even_bits(bits), kLatitudeMax)};
}

std::string text_of(Position position) {
  constexpr std::string_view kDigits = "0123456789bcdefghjkmnpqrstuvwxyz";
  const uint64_t bits =
      interleaved(cell_of(position.longitude, kLongitudeMax), cell_of(position.latitude, 90));
  std::string text;
  for (int shift = 47; shift >= 0; shift -= 5) text += kDigits[bits >> shift & 31];
  return text + '0';  // There are too few bits for the last character.
}

double meters_between(Position from, Position to) {
  const double from_latitude = from.latitude * kRadiansPerDegree;
  const double to_latitude = to.latitude * kRadiansPerDegree;
  const double east =
      std::sin((to.longitude * kRadiansPerDegree - from.longitude * kRadiansPerDegree) / 2);
  if (east == 0) return kEarthRadiusMeters * std::fabs(to_latitude - from_latitude);
  const double north = std::sin((to_latitude - from_latitude) / 2);
  const double haversine =
      north * north + std::cos(from_latitude) * std::cos(to_latitude) * east * east;
  return 2 * kEarthRadiusMeters * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

Bounds bounds_around(Position centre, double east_meters, double north_meters) {
  constexpr double kRoundingDegrees = 1e-6;
  const double north = north_meters / kEarthRadiusMeters / kRadiansPerDegree + kRoundingDegrees;
  // This is the haversine formula, solved for the longitude at the latitude where the meridians are
  // closest.
  const double outermost = std::min(std::fabs(centre.latitude) + north, kLatitudeMax);
  const double half_angle = std::min(east_meters / kEarthRadiusMeters, std::numbers::pi) / 2;
  const double sine = std::sin(half_angle) / std::cos(outermost * kRadiansPerDegree);
  const double east = 2 * std::asin(std::min(sine, 1.0)) / kRadiansPerDegree + kRoundingDegrees;
  return {{centre.longitude - east, centre.latitude - north},
          {centre.longitude + east, centre.latitude + north}};
}

std::vector<ScoreRange> ranges_covering(const Bounds& bounds) {
  // More squares would fit the bounds better, but each takes two descents of the tree.
  constexpr uint64_t kSquaresMax = 16;
  const auto [west, south] = bounds.south_west;
  const auto [east, north] = bounds.north_east;
  const CellSpan rows = CellSpan::of(south, north, kLatitudeMax);
  std::vector<CellSpan> spans;
  for (const double turn : {-360, 0, 360}) {
    if (west + turn <= kLongitudeMax && east + turn >= -kLongitudeMax)
      spans.push_back(CellSpan::of(west + turn, east + turn, kLongitudeMax));
  }
  const auto count_squares = [&](int level) {
    uint64_t columns = 0;
    for (const CellSpan& span : spans) columns += span.squares(level);
    return columns * rows.squares(level);
  };
  int level = 1;  // From level 1 on, a double represents each end of a range exactly.
  while (count_squares(level) > kSquaresMax) ++level;

  std::vector<uint64_t> squares;
  for (const CellSpan& span : spans) {
    for (uint32_t column = span.first >> level; column <= span.last >> level; ++column) {
      for (uint32_t row = rows.first >> level; row <= rows.last >> level; ++row)
        squares.push_back(interleaved(column, row));
    }
  }
  std::ranges::sort(squares);
  std::vector<ScoreRange> ranges;
  for (const uint64_t square : squares) {
    const auto begin = static_cast<double>(square << 2 * level);
    if (ranges.empty() || ranges.back().end < begin) ranges.push_back({begin});
    ranges.back().end = static_cast<double>((square + 1) << 2 * level);
  }
  return ranges;
}

}  // namespace torc::node::geo

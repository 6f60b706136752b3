// GEOSEARCH, GEORADIUS and related commands. They read only the ranges of scores that cover their
// area. The key behind GEORADIUS's STORE is found only while the command runs (other_keys.h).
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/geo_words.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {
namespace {

using geo::Position;

struct SearchArea {
  enum class Shape : uint8_t { kNone, kCircle, kBox, kPolygon };

  Shape shape = Shape::kNone;
  Position centre{};
  // These are the distances from the centre to the edge of a circle or a box.
  double east_meters = 0;
  double north_meters = 0;
  std::vector<Position> corners{};

  geo::Bounds bounds() const {
    if (shape != Shape::kPolygon) return geo::bounds_around(centre, east_meters, north_meters);
    const auto [west, east] = std::ranges::minmax(corners, {}, &Position::longitude);
    const auto [south, north] = std::ranges::minmax(corners, {}, &Position::latitude);
    return {{west.longitude, south.latitude}, {east.longitude, north.latitude}};
  }

  // Returns the distance from a position to the centre, or nullopt if it lies outside the area.
  std::optional<double> meters_from(Position at) const {
    if (shape == Shape::kPolygon && !encloses(at)) return std::nullopt;
    if (shape == Shape::kBox) {
      const Position turn{centre.longitude, at.latitude};
      if (geo::meters_between(centre, turn) > north_meters ||
          geo::meters_between(at, turn) > east_meters)
        return std::nullopt;
    }
    const double meters = geo::meters_between(centre, at);
    if (shape == Shape::kCircle && meters > east_meters) return std::nullopt;
    return meters;
  }

  // By the even-odd rule, a position is inside if a ray to the east crosses an odd number of edges.
  bool encloses(Position at) const {
    bool is_inside = false;
    Position from = corners.back();
    for (const Position& to : corners) {
      if ((from.latitude > at.latitude) != (to.latitude > at.latitude)) {
        const double part = (at.latitude - from.latitude) / (to.latitude - from.latitude);
        is_inside ^= at.longitude < std::lerp(from.longitude, to.longitude, part);
      }
      from = to;
    }
    return is_inside;
  }
};

// Returns the position to which the sum of the corners' directions from the earth's centre points.
Position centroid_of(const std::vector<Position>& corners) {
  double x = 0;
  double y = 0;
  double z = 0;
  for (const Position& corner : corners) {
    const double longitude = corner.longitude * geo::kRadiansPerDegree;
    const double latitude = corner.latitude * geo::kRadiansPerDegree;
    x += std::cos(latitude) * std::cos(longitude);
    y += std::cos(latitude) * std::sin(longitude);
    z += std::sin(latitude);
  }
  return {std::atan2(y, x) / geo::kRadiansPerDegree,
          std::atan2(z, std::sqrt(x * x + y * y)) / geo::kRadiansPerDegree};
}

// GeoQuery has what the words of a search ask for. It checks them in Valkey's order, so that the
// same error comes first.
class GeoQuery {
 public:
  enum class Order : uint8_t { kNone, kNearest, kFarthest };

  GeoQuery(Call& call, SortedSet& set) : call_(call), set_(set) {
    size_t i = is_search_ ? 2 : take_words_of_radius();
    if (call.is(0, "GEOSEARCHSTORE")) {
      destination = 1;
      ++i;
    }
    while (i < call.size() && !call.failed()) i += 1 + take_option(i);
    check();
    if (count != SIZE_MAX && order == Order::kNone && !takes_any) order = Order::kNearest;
  }

  SearchArea area;
  double unit_meters = 1;
  Order order = Order::kNone;
  size_t count = SIZE_MAX;
  bool takes_any = false;
  bool with_distance = false;
  bool with_score = false;
  bool with_position = false;
  size_t destination = 0;  // This word names the key to store into, unless it is 0.
  bool stores_distance = false;

 private:
  using Shape = SearchArea::Shape;
  enum class Origin : uint8_t { kNone, kMember, kPosition, kCentroid };

  // Reads the words of GEORADIUS that have fixed places. Returns the index of the next word.
  size_t take_words_of_radius() {
    const bool is_by_member = name_.contains("bymember");
    const size_t radius = 2 + (is_by_member ? take_member(2) : take_position(2));
    if (!is_by_member || set_.size() > 0) take_circle(radius);
    return radius + 2;
  }

  // This function and the take_ functions below return how many words they have read, not counting
  // the option's name.
  size_t take_option(size_t i) {
    const auto has = [&](std::string_view option, size_t words) {
      return is_search_ && call_.is(i, option) && i + words < call_.size();
    };
    if (has("FROMMEMBER", 1)) return take_member(i + 1);
    if (has("FROMLONLAT", 2)) return take_position(i + 1);
    if (has("BYRADIUS", 2)) return take_circle(i + 1);
    if (has("BYBOX", 3)) return take_box(i + 1);
    if (has("BYPOLYGON", 2)) return take_polygon(i + 1);
    if (call_.is_option(i, "COUNT")) {
      const int64_t number = call_.integer(i + 1);
      if (number < 1) call_.fail("ERR COUNT must be > 0");
      count = static_cast<size_t>(number);
      return 1;
    }
    if (!is_search_ && !name_.ends_with("_ro") &&
        (call_.is_option(i, "STORE") || call_.is_option(i, "STOREDIST"))) {
      destination = i + 1;
      stores_distance = call_.is(i, "STOREDIST");
      return 1;
    }
    take_flag(i);
    return 0;
  }

  void take_flag(size_t i) {
    if (call_.is(i, "ASC") || call_.is(i, "DESC")) {
      order = call_.is(i, "ASC") ? Order::kNearest : Order::kFarthest;
    } else if (call_.is(i, "ANY")) {
      takes_any = true;
    } else if (call_.is(i, "WITHDIST")) {
      with_distance = true;
    } else if (call_.is(i, "WITHHASH")) {
      with_score = true;
    } else if (call_.is(i, "WITHCOORD")) {
      with_position = true;
    } else if (call_.is(i, "STOREDIST") && destination == 1) {
      stores_distance = true;
    } else {
      call_.fail(kSyntaxError);
    }
  }

  // An option may be repeated, but not contradicted.
  template <typename Choice>
  void choose(Choice& chosen, Choice choice) {
    if (chosen != Choice::kNone && chosen != choice) call_.fail(kSyntaxError);
    chosen = choice;
  }

  size_t take_member(size_t i) {
    choose(origin_, Origin::kMember);
    const std::optional<double> score = set_.score_of(call_[i]);
    if (!score && set_.size() > 0)
      call_.fail("ERR member " + escaped(call_[i], 128) + " does not exist");
    area.centre = geo::position_of(score.value_or(0));
    return 1;
  }

  size_t take_position(size_t i) {
    choose(origin_, Origin::kPosition);
    area.centre = position_at(call_, i);
    return 2;
  }

  size_t take_circle(size_t i) {
    choose(area.shape, Shape::kCircle);
    const double radius = call_.score(i, "ERR need numeric radius");
    if (radius < 0) call_.fail("ERR radius cannot be negative");
    unit_meters = meters_of_unit_at(call_, i + 1);
    area.east_meters = area.north_meters = radius * unit_meters;
    return 2;
  }

  size_t take_box(size_t i) {
    choose(area.shape, Shape::kBox);
    const double width = call_.score(i, "ERR need numeric width");
    const double height = call_.score(i + 1, "ERR need numeric height");
    if (width < 0 || height < 0) call_.fail("ERR height or width cannot be negative");
    unit_meters = meters_of_unit_at(call_, i + 2);
    area.east_meters = width * unit_meters / 2;
    area.north_meters = height * unit_meters / 2;
    return 3;
  }

  size_t take_polygon(size_t i) {
    constexpr const char* kWrongCount = "ERR invalid number of vertices";
    constexpr uint64_t kWorkPerCorner = 60;
    choose(origin_, Origin::kCentroid);
    choose(area.shape, Shape::kPolygon);
    const int64_t number = call_.integer(i, kWrongCount);
    if (number < INT32_MIN || number > INT32_MAX) call_.fail(kWrongCount);
    const auto corners = static_cast<size_t>(number);
    if (corners < 3 || corners > (call_.size() - i - 1) / 2)
      call_.fail("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    if (call_.failed() || !call_.spend(kWorkPerCorner * corners)) return 0;
    area.corners.resize(corners);
    for (size_t n = 0; n < corners; ++n) area.corners[n] = position_at(call_, i + 1 + 2 * n);
    area.centre = centroid_of(area.corners);
    return 1 + 2 * corners;
  }

  void check() {
    if (destination != 0 && (with_distance || with_score || with_position)) {
      call_.fail(std::string(is_search_ ? "ERR GEOSEARCHSTORE" : "ERR STORE option in GEORADIUS") +
                 " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    const auto fail_without = [&](const std::string& options) {
      call_.fail("ERR exactly one of " + options + " can be specified for " +
                 std::string(call_[0]));
    };
    if (origin_ == Origin::kNone) fail_without("FROMMEMBER or FROMLONLAT");
    if (is_search_ && area.shape == Shape::kNone) fail_without("BYRADIUS, BYBOX and BYPOLYGON");
    if (takes_any && count == SIZE_MAX) call_.fail("ERR the ANY argument requires COUNT argument");
  }

  Call& call_;
  SortedSet& set_;
  const std::string name_ = lower_case(call_[0]);
  const bool is_search_ = name_.starts_with("geosearch");
  Origin origin_ = Origin::kNone;
};

struct FoundPlace {
  double meters = 0;
  ScoredMember member;
};

// Sorts the places as the query asks, and keeps only the first `query.count`.
void keep_first_places(Call& call, const GeoQuery& query, std::vector<FoundPlace>& places) {
  const auto precedes = [&](const FoundPlace& a, const FoundPlace& b) {
    return query.order == GeoQuery::Order::kNearest ? a.meters < b.meters : b.meters < a.meters;
  };
  if (query.order != GeoQuery::Order::kNone && call.spend(work_to_sort(places.size())))
    std::ranges::stable_sort(places, precedes);
  places.resize(std::min(places.size(), query.count));
}

std::vector<FoundPlace> find_places(Call& call, SortedSet& set, const GeoQuery& query) {
  constexpr uint64_t kWorkPerMember = 15;
  constexpr size_t kFirstPartOfAny = 64;
  // All ranks are looked up first, so that one run asks for the pages of all of them.
  std::vector<Range> ranges;
  for (const auto& [begin, end] : geo::ranges_covering(query.area.bounds())) {
    const size_t first = set.count_before({begin, {}});
    ranges.push_back({first, std::max(first, set.count_before({end, {}}))});
  }
  if (call.is_void()) return {};

  std::vector<FoundPlace> places;
  const auto has_enough = [&] { return query.takes_any && places.size() == query.count; };
  const auto visit = [&](const ScoredMember& member) {
    if (has_enough()) return;
    const std::optional<double> meters = query.area.meters_from(geo::position_of(member.score));
    if (!meters || !call.may_collect(places.size() + 1)) return;
    places.push_back({*meters, member});
    if (places.size() / 4 > query.count) keep_first_places(call, query, places);
  };
  // With ANY, the search reads in growing parts, and stops as soon as it has enough.
  size_t part_max = query.takes_any ? kFirstPartOfAny : SIZE_MAX;
  for (Range rest : ranges) {
    while (rest.size() > 0 && !has_enough() && !(query.takes_any && call.is_void())) {
      const Range part{rest.begin, rest.begin + std::min(rest.size(), part_max)};
      rest.begin = part.end;
      if (part.size() == part_max) part_max *= 4;
      call.spend(part.size() * (kWorkPerMember + query.area.corners.size()));
      call.limit_work();
      if (call.failed()) return {};
      set.for_each(part, visit);
    }
  }
  keep_first_places(call, query, places);
  return places;
}

void show_places(Call& call, const GeoQuery& query, const std::vector<FoundPlace>& places) {
  const size_t details = query.with_distance + query.with_score + query.with_position;
  call.reply.array(places.size());
  for (const auto& [meters, member] : places) {
    if (call.failed()) return;
    if (details > 0) call.reply.array(1 + details);
    call.show(member.name);
    if (query.with_distance) show_distance(call, meters / query.unit_meters);
    if (query.with_score) call.reply.integer(static_cast<int64_t>(member.score));
    if (query.with_position) show_position(call, geo::position_of(member.score));
  }
}

}  // namespace

void geosearch(Call& call) {
  SortedSet set(call, call.is(0, "GEOSEARCHSTORE") ? 2 : 1);
  const GeoQuery query(call, set);
  if (query.destination == 0) call.reveal();
  if (query.destination > 1) call.key_in(call.database(), query.destination);
  if (call.is_void()) return;
  const std::vector<FoundPlace> places = find_places(call, set, query);
  if (call.is_void()) return;
  if (query.destination == 0) {
    set.expect_reply({0, places.size()});
    return show_places(call, query, places);
  }
  Members members;
  members.reserve(places.size());
  for (const auto& [meters, member] : places)
    members.push_back(
        {query.stores_distance ? meters / query.unit_meters : member.score, member.name});
  sort_members(call, members);
  call.show_count(members.size());
  call.replace(query.destination, kSortedSet, encoded(members));
  call.notify_stored(query.destination, call.is(0, "GEOSEARCHSTORE") ? "" : "georadiusstore");
}

}  // namespace torc::node::commands

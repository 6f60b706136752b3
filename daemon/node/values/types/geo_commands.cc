// The commands on the positions of single members of a sorted set.
#include <optional>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/geo_words.h"
#include "daemon/node/values/types/sorted_set.h"

namespace torc::node::commands {

void geoadd(Call& call) {
  AddOptions options;
  size_t i = 2;
  while ((call.is(i, "NX") || call.is(i, "XX") || call.is(i, "CH")) && options.take(call, i)) ++i;
  if (i == call.size() || (call.size() - i) % 3 != 0 || (options.only_new && options.only_known))
    call.fail(kSyntaxError);
  Members members;
  for (; i < call.size() && !call.failed(); i += 3)
    members.push_back({geo::score_of(position_at(call, i)), call[i + 2]});
  add_members(call, options, members);
}

void geodist(Call& call) {
  if (call.size() > 5) return call.fail(kSyntaxError);
  const double unit = call.size() == 5 ? meters_of_unit_at(call, 4) : 1;
  SortedSet set(call, 1);
  const std::optional<double> from = set.score_of(call[2]);
  const std::optional<double> to = set.score_of(call[3]);
  if (!from || !to) return call.reply.null();
  show_distance(call, geo::meters_between(geo::position_of(*from), geo::position_of(*to)) / unit);
}

void geopos(Call& call) {
  SortedSet set(call, 1);
  call.reply.array(call.size() - 2);
  for (size_t i = 2; i < call.size() && !call.failed(); ++i) {
    const std::optional<double> score = set.score_of(call[i]);
    if (call.is(0, "GEOHASH")) {
      score ? call.show(geo::text_of(geo::position_of(*score))) : call.reply.null();
    } else {
      score ? show_position(call, geo::position_of(*score)) : call.reply.null_array();
    }
  }
}

}  // namespace torc::node::commands

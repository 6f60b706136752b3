// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: client-side caching.
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resp/commands/handlers.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

using TrackingMode = Tracking::Mode;

constexpr size_t kPrefixBytesMax = 64 << 10;  // of a connection
constexpr size_t kBytesBesidePrefix = 64;

// What the words behind ON or OFF say.
struct TrackingOptions {
  bool is_broadcast = false;
  bool is_opt_in = false;
  bool is_opt_out = false;
  bool is_noloop = false;
  uint32_t redirect = 0;
  std::vector<std::string_view> prefixes{};
};

// Without a result the action holds the error.
std::optional<TrackingOptions> parse_tracking(const Arguments& arguments,
                                              const Connection& connection, Action& action) {
  TrackingOptions options;
  const auto fail = [&](std::string_view error) {
    answer_error(error, action);
    return std::nullopt;
  };
  for (size_t i = 3; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    const bool has_more = i + 1 < arguments.size();
    if (equals_word(word, "REDIRECT") && has_more) {
      if (options.redirect != 0)
        return fail("ERR A client can only redirect to a single other client");
      const std::optional<int64_t> id = parse_number(arguments[++i], action);
      if (!id) return std::nullopt;
      const uint64_t local = static_cast<uint64_t>(*id) - connection.info.client_id_base;
      options.redirect = static_cast<uint32_t>(local);
      if (local != options.redirect || !connection.info.has_client ||
          !connection.info.has_client(options.redirect, connection.user_name())) {
        return fail("ERR The client ID you want redirect to does not exist");
      }
    } else if (equals_word(word, "PREFIX") && has_more) {
      options.prefixes.push_back(arguments[++i]);
    } else if (equals_word(word, "BCAST")) {
      options.is_broadcast = true;
    } else if (equals_word(word, "OPTIN")) {
      options.is_opt_in = true;
    } else if (equals_word(word, "OPTOUT")) {
      options.is_opt_out = true;
    } else if (equals_word(word, "NOLOOP")) {
      options.is_noloop = true;
    } else {
      return fail("ERR syntax error");
    }
  }
  return options;
}

// The error, if the prefixes cannot be added; here and below, empty if there is none.
std::string objection_to_prefixes(std::span<const std::string_view> added, const Tracking& before) {
  size_t bytes = before.prefix_bytes;
  for (const std::string_view prefix : added) bytes += kBytesBesidePrefix + prefix.size();
  if (bytes > kPrefixBytesMax)
    return "TOOBIG the prefixes of a connection take more than 64 KiB: give fewer and shorter ones";
  for (size_t i = 0; i < added.size(); ++i) {
    const auto overlaps = [&](std::string_view other) {
      return other.starts_with(added[i]) || added[i].starts_with(other);
    };
    const auto error = [&](const char* kind, std::string_view other) {
      return "ERR Prefix '" + escaped(added[i], 128) + "' overlaps with " + kind + " prefix '" +
             escaped(other, 128) + "'. Prefixes for a single client must not overlap.";
    };
    for (const std::string& other : before.prefixes) {
      if (overlaps(other)) return error("an existing", other);
    }
    for (const std::string_view other : added.subspan(i + 1)) {
      if (overlaps(other)) return error("another provided", other);
    }
  }
  return {};
}

std::string objection_to_tracking(const TrackingOptions& options, const Tracking& before) {
  constexpr std::string_view kFirstOff =
      " before disabling tracking for this client, and then re-enabling it with a different mode.";
  if (!options.is_broadcast && !options.prefixes.empty())
    return "ERR PREFIX option requires BCAST mode to be enabled";
  if (before.is_on() && options.is_broadcast != (before.mode == TrackingMode::kBroadcast))
    return std::string("ERR You can't switch BCAST mode on/off").append(kFirstOff);
  if (options.is_broadcast && (options.is_opt_in || options.is_opt_out))
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (options.is_opt_in && options.is_opt_out)
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((options.is_opt_in && before.mode == TrackingMode::kOptOut) ||
      (options.is_opt_out && before.mode == TrackingMode::kOptIn)) {
    return std::string("ERR You can't switch OPTIN/OPTOUT mode").append(kFirstOff);
  }
  return objection_to_prefixes(options.prefixes, before);
}

void turn_on(TrackingOptions options, Tracking& tracking) {
  tracking.mode = options.is_broadcast ? TrackingMode::kBroadcast
                  : options.is_opt_in  ? TrackingMode::kOptIn
                  : options.is_opt_out ? TrackingMode::kOptOut
                                       : TrackingMode::kDefault;
  tracking.is_noloop = options.is_noloop;
  tracking.has_caching &= options.is_opt_in || options.is_opt_out;
  tracking.is_broken = false;
  tracking.redirect = options.redirect;
  if (options.is_broadcast && options.prefixes.empty()) options.prefixes.emplace_back();
  for (const std::string_view prefix : options.prefixes) {
    if (tracking.prefixes.emplace(prefix).second)
      tracking.prefix_bytes += kBytesBesidePrefix + prefix.size();
  }
}

int64_t redirect_of(const Tracking& tracking, const SessionInfo& info) {
  return tracking.is_on() ? info.client_id_of(tracking.redirect) : -1;
}

}  // namespace

namespace handlers {

// ON | OFF [REDIRECT id] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
void client_tracking(const Arguments& arguments, Connection& connection, Action& action) {
  std::optional<TrackingOptions> options = parse_tracking(arguments, connection, action);
  if (!options) return;
  Tracking tracking;
  if (equals_word(arguments[2], "ON")) {
    tracking = connection.next_tracking();
    if (const std::string error = objection_to_tracking(*options, tracking); !error.empty())
      return answer_error(error, action);
    turn_on(*std::move(options), tracking);
  } else if (!equals_word(arguments[2], "OFF")) {
    return answer_error("ERR syntax error", action);
  }
  using Verb = node::TrackRequest::Verb;
  request(node::TrackRequest{.verb = tracking.is_on() ? Verb::kOn : Verb::kOff,
                             .is_noloop = tracking.is_noloop,
                             .redirect = tracking.redirect,
                             .prefixes = {tracking.prefixes.begin(), tracking.prefixes.end()},
                             .user = std::string(connection.user_name()),
                             .is_cluster_port = connection.info.is_cluster_port()},
          Rendering::kReply, action);
  action.is_barrier = true;
  if (connection.transaction.is_open) connection.transaction.tracking.emplace();
  connection.next_tracking() = std::move(tracking);
}

// YES | NO
void client_caching(const Arguments& arguments, Connection& connection, Action& action) {
  Tracking& tracking = connection.next_tracking();
  const bool is_yes = equals_word(arguments[2], "YES");
  if (!tracking.is_on()) {
    return answer_error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled",
        action);
  }
  if (!is_yes && !equals_word(arguments[2], "NO")) return answer_error("ERR syntax error", action);
  if (tracking.mode != (is_yes ? TrackingMode::kOptIn : TrackingMode::kOptOut)) {
    return answer_error(
        is_yes ? "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
               : "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.",
        action);
  }
  tracking.has_caching = true;
  answer_ok(connection, action);
}

void client_getredir(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  ReplyWriter(action.answer, connection.protocol)
      .integer(redirect_of(connection.next_tracking(), connection.info));
}

void client_trackinginfo(const Arguments& /*arguments*/, Connection& connection, Action& action) {
  const Tracking& tracking = connection.next_tracking();
  std::vector<std::string_view> flags{tracking.is_on() ? "on" : "off"};
  if (tracking.mode == TrackingMode::kBroadcast) flags.emplace_back("bcast");
  if (tracking.mode == TrackingMode::kOptIn) flags.emplace_back("optin");
  if (tracking.mode == TrackingMode::kOptOut) flags.emplace_back("optout");
  if (tracking.has_caching)
    flags.emplace_back(tracking.mode == TrackingMode::kOptIn ? "caching-yes" : "caching-no");
  if (tracking.is_noloop) flags.emplace_back("noloop");
  if (tracking.is_broken) flags.emplace_back("broken_redirect");
  ReplyWriter writer(action.answer, connection.protocol);
  writer.map(3);
  writer.bulk("flags");
  writer.set(flags.size());
  for (const std::string_view flag : flags) writer.bulk(flag);
  writer.bulk("redirect");
  writer.integer(redirect_of(tracking, connection.info));
  writer.bulk("prefixes");
  writer.array(tracking.prefixes.size());
  for (const std::string& prefix : tracking.prefixes) writer.bulk(prefix);
}

}  // namespace handlers
}  // namespace torc::resp

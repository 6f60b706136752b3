// The commands of publish and subscribe.
#include <memory>
#include <string>
#include <utility>

#include "daemon/resp/commands/handlers.h"

namespace torc::resp {
namespace {

// The words from number `first` on; without a result the action holds the error.
std::optional<std::vector<std::string>> channels_in(const Arguments& arguments, size_t first,
                                                    size_t end, Action& action) {
  std::vector<std::string> names;
  for (size_t i = first; i < end; ++i) {
    if (arguments[i].size() > node::kPatternBytesMax) {
      answer_refusal("TOOBIG a channel or pattern has at most " +
                         std::to_string(node::kPatternBytesMax) + " bytes",
                     action);
      return std::nullopt;
    }
    names.emplace_back(arguments[i]);
  }
  return names;
}

}  // namespace

namespace handlers {

void publish(const Arguments& arguments, Connection& connection, Action& action) {
  if (!channels_in(arguments, 1, 2, action) || !check_value(arguments[2], action)) return;
  if (node::is_reserved_channel(arguments[1]))
    return answer_refusal(std::string(node::kReservedChannelError), action);
  if (connection.transaction.is_open) return call(arguments, connection, action);
  auto publication = std::make_shared<pb::Publication>();
  publication->set_channel(std::string(arguments[1]));
  publication->set_payload(std::string(arguments[2]));
  publication->set_is_sharded(equals_word(arguments[0], "SPUBLISH"));
  request(node::PublishRequest{std::move(publication)}, Rendering::kNumber, action);
}

void subscribe(const Arguments& arguments, Connection& connection, Action& action) {
  using Verb = node::SubscribeRequest::Verb;
  auto names = channels_in(arguments, 1, arguments.size(), action);
  if (!names) return;
  const std::string name = lower_case(arguments[0]);
  const node::TopicKind kind = name == "subscribe" || name == "unsubscribe"
                                   ? node::TopicKind::kChannel
                               : name.starts_with('p') ? node::TopicKind::kPattern
                                                       : node::TopicKind::kShardChannel;
  request(node::SubscribeRequest{name.contains("unsub") ? Verb::kRemove : Verb::kAdd, kind,
                                 connection.protocol, *std::move(names), client_of(connection),
                                 connection.info.is_cluster_port(),
                                 connection.info.port == Port::kSentinel},
          Rendering::kReply, action);
  action.is_barrier = true;
}

void pubsub(const Arguments& arguments, Connection& connection, Action& action) {
  using Verb = node::TopicsRequest::Verb;
  auto words = channels_in(arguments, 2, arguments.size(), action);
  if (!words) return;
  std::string what = lower_case(arguments[1].substr(0, 64));
  const bool is_sharded = what == "shardchannels" || what == "shardnumsub";
  node::TopicsRequest asked{Verb::kList,
                            is_sharded ? node::TopicKind::kShardChannel : node::TopicKind::kChannel,
                            *std::move(words), keys_of(connection.user)};
  if (what == "numsub" || what == "shardnumsub") {
    asked.verb = Verb::kCountSubscribers;
  } else if (what == "numpat") {
    if (arguments.size() > 2) return answer_wrong_arity("pubsub|numpat", action);
    asked = {Verb::kCountPatterns, node::TopicKind::kPattern};
  } else if (what != "channels" && !is_sharded) {
    return answer_refusal(
        "ERR unknown subcommand '" + escaped(arguments[1], 64) +
            "': torc knows PUBSUB CHANNELS NUMSUB NUMPAT SHARDCHANNELS SHARDNUMSUB",
        action);
  } else if (arguments.size() > 3) {
    return answer_wrong_arity("pubsub|" + what, action);
  }
  if (connection.transaction.is_open) return queue_question(arguments, connection, action);
  asked.is_cluster_port = connection.info.is_cluster_port();
  request(std::move(asked), Rendering::kReply, action);
}

}  // namespace handlers
}  // namespace torc::resp

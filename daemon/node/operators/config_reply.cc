#include "daemon/node/operators/config_reply.h"

#include <string>

#include "daemon/node/values/key_events.h"
#include "daemon/node/values/reply.h"

namespace torc::node {

const pb::DatabaseLimit& limit_in(const ClusterView* view, Database database) {
  return view != nullptr ? view->limit_of(database) : pb::DatabaseLimit::default_instance();
}

std::string_view policy_name(const pb::DatabaseLimit& limit) {
  return limit.evicts() ? "allkeys-lru" : "noeviction";
}

TextReply config_reply(const ClusterView* view, const ConfigRequest& request) {
  const pb::DatabaseLimit& limit = limit_in(view, request.database);
  TextReply reply{request.answer};
  ReplyWriter writer(reply.text, Protocol::kResp2);
  for (const std::string_view name : request.names) {
    writer.bulk(name);
    if (name == ConfigRequest::kMaxMemory) {
      writer.bulk(std::to_string(limit.max_bytes()));
    } else if (name == ConfigRequest::kPolicy) {
      writer.bulk(policy_name(limit));
    } else {
      writer.bulk(letters_of(view != nullptr ? view->event_classes() : 0));
    }
  }
  return reply;
}

}  // namespace torc::node

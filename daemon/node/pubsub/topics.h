// Topics: how many clients of one daemon subscribe to what. A topic is the byte of its TopicKind,
// and its name. A plain value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/util/glob.h"

namespace torc::node {

inline std::string topic_of(TopicKind kind, std::string_view name) {
  return static_cast<char>(kind) + std::string(name);
}
inline bool is_topic_of(TopicKind kind, std::string_view topic) {
  return topic.starts_with(static_cast<char>(kind));
}
inline TopicKind kind_of_topic(std::string_view topic) {
  return static_cast<TopicKind>(topic.front());
}

class Topics {
 public:
  // REQUIRES: the name of a pattern has at most kPatternBytesMax.
  void set(const std::string& topic, uint32_t subscribers) {
    if (subscribers == 0) {
      counts_.erase(topic);
      patterns_.erase(topic);
      return;
    }
    counts_[topic] = subscribers;
    if (is_topic_of(TopicKind::kPattern, topic)) patterns_.try_emplace(topic, topic.substr(1));
  }
  uint32_t count(const std::string& topic) const {
    const auto found = counts_.find(topic);
    return found != counts_.end() ? found->second : 0;
  }
  const std::map<std::string, uint32_t>& counts() const { return counts_; }

  // Calls `visit` with each topic that the publication matches, and its subscribers.
  template <typename Visit>
  void match(const pb::Publication& publication, Visit visit) const {
    if (counts_.empty()) return;
    const TopicKind kind = publication.is_for_monitors() ? TopicKind::kMonitor
                           : publication.is_sharded()    ? TopicKind::kShardChannel
                                                         : TopicKind::kChannel;
    const auto channel = counts_.find(topic_of(kind, publication.channel()));
    if (channel != counts_.end()) visit(channel->first, channel->second);
    if (kind != TopicKind::kChannel) return;
    for (const auto& [topic, pattern] : patterns_) {
      if (pattern.matches(publication.channel())) visit(topic, count(topic));
    }
  }

 private:
  std::map<std::string, uint32_t> counts_;
  std::map<std::string, Glob> patterns_;
};

}  // namespace torc::node

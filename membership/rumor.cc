#include "membership/rumor.h"

#include <tuple>
#include <utility>

namespace torc::membership {
namespace {

auto precedence(const MemberInfo& member) {
  return std::tie(member.incarnation, member.liveness, member.peer, member.client, member.name,
                  member.version, member.start, member.client_host, member.tags, member.is_unready,
                  member.cluster_port, member.sentinel_port);
}

std::optional<Liveness> decode_liveness(pb::Liveness liveness) {
  switch (liveness) {
    case pb::ALIVE:
      return Liveness::kAlive;
    case pb::SUSPECT:
      return Liveness::kSuspect;
    case pb::DEAD:
      return Liveness::kDead;
    case pb::LEFT:
      return Liveness::kLeft;
    default:  // from a newer program
      return std::nullopt;
  }
}

pb::Liveness encode_liveness(Liveness liveness) {
  switch (liveness) {
    case Liveness::kAlive:
      return pb::ALIVE;
    case Liveness::kSuspect:
      return pb::SUSPECT;
    case Liveness::kDead:
      return pb::DEAD;
    case Liveness::kLeft:
      break;
  }
  return pb::LEFT;
}

}  // namespace

const char* to_string(Liveness liveness) {
  switch (liveness) {
    case Liveness::kAlive:
      return "alive";
    case Liveness::kSuspect:
      return "suspect";
    case Liveness::kDead:
      return "dead";
    case Liveness::kLeft:
      break;
  }
  return "left";
}

std::string to_sentence(const std::string& name, Liveness liveness) {
  return name +
         (liveness == Liveness::kLeft ? " has stopped" : " is " + std::string(to_string(liveness)));
}

bool supersedes(const MemberInfo& rumor, const MemberInfo& known) {
  return precedence(rumor) > precedence(known);
}

void encode(const Rumor& rumor, pb::MemberState* state) {
  const MemberInfo& member = rumor.member;
  state->set_id(member.id.value);
  state->set_name(member.name);
  state->set_peer(member.peer.to_bytes());
  state->set_client(member.client.to_bytes());
  state->set_incarnation(member.incarnation);
  state->set_liveness(encode_liveness(member.liveness));
  state->set_accuser(rumor.accuser.value);
  state->set_port_is_closed(rumor.port_is_closed);
  state->set_version(member.version);
  state->set_start(member.start);
  state->set_client_host(member.client_host);
  state->set_tags(encode_tags(member.tags));
  state->set_is_unready(member.is_unready);
  state->set_cluster_port(member.cluster_port);
  state->set_sentinel_port(member.sentinel_port);
}

std::optional<Rumor> decode(const pb::MemberState& state) {
  const std::optional<Liveness> liveness = decode_liveness(state.liveness());
  Rumor rumor;
  rumor.member.peer = Address::from_bytes(state.peer());
  rumor.member.client = Address::from_bytes(state.client());
  const bool client_is_garbage = !rumor.member.client && !state.client().empty();
  if (state.id() == 0 || state.name().size() > kNameBytesMax ||
      state.client_host().size() > kNameBytesMax || state.version().size() > kVersionBytesMax ||
      !rumor.member.peer || rumor.member.peer.is_unspecified() || client_is_garbage || !liveness ||
      state.incarnation() == 0 || state.incarnation() > kIncarnationMax) {
    return std::nullopt;
  }
  if (state.tags().size() > kTagsBytesMax) return std::nullopt;
  if (state.cluster_port() > UINT16_MAX || state.sentinel_port() > UINT16_MAX) return std::nullopt;
  auto tags = change_tags({}, state.tags());
  if (!tags) return std::nullopt;
  rumor.member.tags = *std::move(tags);
  rumor.member.id = NodeId{state.id()};
  rumor.member.name = state.name();
  rumor.member.incarnation = state.incarnation();
  rumor.member.liveness = *liveness;
  rumor.member.version = state.version();
  rumor.member.start = state.start();
  rumor.member.client_host = state.client_host();
  rumor.member.is_unready = state.is_unready();
  rumor.member.cluster_port = static_cast<uint16_t>(state.cluster_port());
  rumor.member.sentinel_port = static_cast<uint16_t>(state.sentinel_port());
  rumor.accuser = NodeId{state.accuser()};
  rumor.port_is_closed = state.port_is_closed();
  return rumor;
}

}  // namespace torc::membership

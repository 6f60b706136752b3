// Node: one daemon's whole protocol, without I/O. It reacts to inputs that each carry the time, and
// acts only through Env, so it runs the same under libuv and in the simulator, and the same inputs
// give the same outputs. All calls come from one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "daemon/node/base/interface/condition_table.h"
#include "daemon/node/base/interface/disk_space.h"
#include "daemon/node/base/interface/env.h"
#include "daemon/node/base/interface/node_config.h"
#include "daemon/node/base/interface/node_metrics.h"
#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/proto/peer.pb.h"
#include "daemon/node/identity/identity.pb.h"
#include "membership/address.h"
#include "membership/instant.h"
#include "membership/stream_loss.h"
#include "storage/requests/request.h"

namespace torc::node {

class Node {
 public:
  Node(NodeConfig config, Env& env);
  ~Node();

  // The first input: reads the durable state, then creates a cluster, joins one or resumes.
  void start(Now now);

  // May move the contents out of `message`.
  void on_peer_message(pb::Envelope& message, Now now);
  // Answered exactly once: within the request timeout, unless a large record of it is still moving
  // then, or it is a BlockingRequest or KEYS. Any other request cannot be cancelled: when its
  // client has disconnected, the caller drops the answer. Small ones wait for on_time(), which is
  // due at once, and then begin together.
  void on_command(RequestId id, Request&& request, Now now);
  void on_storage_done(storage::StorageResult result, Now now);
  void on_time(Now now);
  // What has come of Env::select_clients().
  void on_clients_selected(NodeId asker, pb::ClientsReply reply, Now now);
  // A client of the cluster runs MONITOR. To be asked before answers and messages are sent.
  bool is_monitored();
  // Commands of this daemon's clients, for those. If `lines` stays as it is, it is to be given
  // again later. REQUIRES: is_monitored().
  void on_monitored(std::string& lines, Now now);
  // The stream to this address broke or cannot be made; what was sent on it may be lost.
  void on_peer_lost(const Address& peer, membership::StreamLoss loss, Now now);
  // A host name in --join has another address now; `former` is none if it had no address.
  void on_seed_moved(const Address& former, const Address& present, Now now);
  // The addresses that each of NodeConfig::join_names has now. Told now and then.
  void on_seed_names(std::vector<std::vector<Address>> addresses, Now now);
  // A daemon of another cluster has called this one.
  void on_foreign_call(Now now, const Address& caller);
  // A daemon that this one has called belongs to another cluster.
  void on_foreign_peer(Now now, const Address& peer);
  // Begins a clean stop (operators/drain.h). The caller lets its clients begin no more commands,
  // passes on all inputs until is_drained(), and then calls shutdown().
  void drain(Now now);
  // Also without drain(), when it has left the cluster or gives up its store. The caller treats its
  // clients alike, but the Node then stops by itself.
  bool is_draining() const;
  // While it drains: every client has its answers, or has gone.
  void on_clients_gone(Now now);
  bool is_drained() const;
  // Tells the other members that this daemon leaves; the last input before a clean stop.
  void shutdown(Now now);

  // Told now and then.
  void on_disk_space(DiskSpace space, Now now);
  // Told when it has changed.
  void on_disk_pace(DiskPace pace, Now now);
  // Whether a symptom holds that only the shell can see; `detail` as in Facts.
  void on_symptom(Symptom symptom, bool holds, std::string detail, Now now);
  // The digest of this daemon's users; 0: it has none. Told at once after start(), and then now and
  // then.
  void on_users(uint64_t digest);
  // It has no users in a cluster that has them, so the caller lets no client ask anything.
  bool denies_clients() const;

  // For the simulator, whose purge age is shorter than a request while it injects faults.
  void set_purge_age(Duration age);

  // When on_time must be called next; kNever when no timer is set.
  Instant next_deadline() const;

  NodeMetrics metrics() const;
  // As in metrics(), and cheap.
  bool is_ready() const;
  uint64_t epoch() const;
  // Without a name while this daemon is no member.
  pb::Place place() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace torc::node

// Keyspace: the keys of a cluster of daemons, of a Redis, or of all masters of a Redis Cluster, in
// all databases or in the one that the address names. It notes what a reading of them misses. Its
// clients must outlive it. One thread.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/redis_layout.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/key_reader.h"

namespace torc::ctl {

class Keyspace {
 public:
  // Takes a page of keys. The client is the one that has them, and is in their database.
  using PageVisitor = std::function<Outcome(Client&, const WordViews&)>;

  // What a reading has not given to its sink, besides keys with a flaw.
  struct Omissions {
    std::vector<std::string> gaps{};      // which nobody has asked for
    std::vector<std::string> left_out{};  // by choice, or harmless
    size_t other_types = 0;               // keys, by `strings_only`
    size_t unreadable_partitions = 0;     // from some key on
    uint64_t lead_ms = 0;                 // the most that was taken off an expiry
  };

  static std::expected<Keyspace, std::string> open(Client& client, std::optional<uint32_t> database,
                                                   bool strings_only = false);

  Outcome scan(const PageVisitor& visit);
  // Some keys of the client's database, as KeyReader::read().
  Outcome read(Client& client, const WordViews& keys, const KeySink& sink);
  // All keys and libraries, and the scripts of a daemon.
  Outcome read_all(const KeySink& sink);
  // The scripts and libraries of a daemon, or the libraries that a Redis had when it was opened.
  Outcome give_code(const KeySink& sink);
  // The databases that may have any of these keys, or have had one since they were read.
  std::expected<std::set<uint32_t>, std::string> databases_of(const WordViews& keys);
  // Those of the keys that it does not have.
  std::expected<WordViews, std::string> absent(uint32_t database, const WordViews& keys);

  // Learns of databases of a Redis that have got keys. An error if slots of a Redis Cluster have
  // moved, or if a replica is cut off from its master or has another one.
  Outcome refresh();

  Server server() const { return server_; }
  const std::vector<Client*>& clients() const { return clients_; }  // one for each master
  uint64_t estimated_keys() const { return estimated_keys_; }
  // Of the processes of a Redis, and the replication id of a replica; a restart changes them.
  const std::set<std::string>& run_ids() const { return run_ids_; }
  const Omissions& omissions() const { return omissions_; }
  // The gaps in one line; empty if there are none.
  std::string gaps_text() const;

 private:
  Keyspace() = default;

  Outcome open_redis(Client& client);
  Outcome open_masters(Client& client);
  void note_databases(std::string_view info);
  void note_info(Client& client, std::string_view info);
  void check_lifetime_commands(Client& client);
  Outcome scan_at(Client& client, const PageVisitor& visit);
  void fetch_libraries(Client& client);
  Outcome read_scripts(const KeySink& sink);
  // Names a master whose slots have moved; empty if there is none.
  std::expected<std::string, std::string> moved_slots();

  Server server_ = Server::kTorc;
  std::optional<uint32_t> chosen_;
  bool strings_only_ = false;
  std::vector<Client*> clients_;
  std::vector<std::unique_ptr<Client>> owned_;
  std::map<const Client*, Dialect> dialects_;
  std::vector<RedisMaster> masters_;  // of a Redis Cluster, in the order of `clients_`
  std::set<uint32_t>
      databases_;  // of a cluster of daemons: the chosen one, and those that were read
  uint64_t estimated_keys_ = 0;
  std::set<std::string> run_ids_;
  std::string replication_id_;       // empty unless it is a replica
  std::set<std::string> libraries_;  // their code
  Omissions omissions_;
};

}  // namespace torc::ctl

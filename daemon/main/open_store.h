// Opens the store of a daemon, migrated if its format is old, and notes in it what its files show
// to be lost. Used by main only.
#pragma once

#include <memory>
#include <string>

#include "daemon/main/config.h"
#include "daemon/node/identity/identity.pb.h"
#include "storage/rocks/rocks_engine.h"

namespace torc {

// What is known of a store before it is opened.
struct StorePast {
  std::string repairs{};    // why the store that was here before is lost
  pb::Place place{};        // that it had
  bool is_known = false;    // it belongs to a daemon that was in a cluster
  std::string name{};       // of that daemon
  bool has_copies = false;  // others had all of its data
};

struct OpenedStore {
  std::unique_ptr<storage::RocksEngine> engine;
  std::string loss;  // why it is behind; empty if nothing shows that
};

// kCorruption: the store is unreadable, or behind and waits for an operator (remedy.h).
Result<OpenedStore> open_store(const Config& config, const StorePast& past,
                               const storage::StoreMemory& memory);

// What the words of an error say without the advice that follows.
std::string facts_of(const std::string& error);

}  // namespace torc

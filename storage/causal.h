// CausalValue: the value of a causal key: its siblings, which are the writes that no later write
// has seen, and the newest write of each node that it takes into account. A dotted version vector
// set (Almeida, Baquero, Goncalves, Preguica, Fonte: "Scalable and Accurate Causality Tracking for
// Eventually Consistent Stores", DAIS 2014). Pure.
//
// A write's dot is its version. So that one version per node can stand for all older ones of that
// node, a node that writes a key must start from a value that contains all its own earlier writes
// of this key.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/status.h"
#include "storage/version.h"

namespace torc::storage {

// The newest version of each node, in the order of the nodes.
using VersionVector = std::vector<Version>;

// Whether it stands for this write.
bool covers(const VersionVector& vector, const Version& write);

struct CausalValue {
  struct Sibling {
    Version version;
    std::string value;
    bool operator==(const Sibling&) const = default;
  };

  VersionVector seen{};             // covers the siblings, too
  std::vector<Sibling> siblings{};  // in the order of their versions

  // A write: replaces the siblings that `context` covers and keeps the others. Without a value it
  // is a deletion. REQUIRES: `version` is newer than all in `seen`.
  void write(const VersionVector& context, const Version& version,
             std::optional<std::string> value);

  Version newest() const;  // zero: nothing was ever written
  bool operator==(const CausalValue&) const = default;

  // The empty string is the empty value; kCorruption when the bytes are not an encoded value.
  static Result<CausalValue> parse(std::string_view encoded);
  // Equal values give equal bytes.
  std::string encode() const;
};

// A sibling stays if both have it, or if one has it and the other has not seen it. Commutative,
// associative and idempotent.
CausalValue join(const CausalValue& a, const CausalValue& b);

}  // namespace torc::storage

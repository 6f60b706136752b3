// ClusterKeys: the secrets that the daemons of one cluster share. The first key is used to send,
// and every key is accepted, so that a key can be replaced while the cluster runs. Each use has a
// key of its own, derived from the cluster key with HKDF (RFC 5869). Immutable.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace torc::shell {

struct ClusterKey {
  static constexpr size_t kBytes = 32;
  static constexpr size_t kIdBytes = 8;
  using Secret = std::array<unsigned char, kBytes>;

  std::string id;    // kIdBytes of hexadecimal digits that name the key and tell nothing about it
  Secret streams;    // the pre-shared key of TLS
  Secret datagrams;  // DatagramSeal
};

class ClusterKeys {
 public:
  static constexpr size_t kKeysMax = 16;

  // `text` has one key per line, as 64 hexadecimal digits; a # starts a comment. The error is one
  // line, without anything secret.
  static std::expected<ClusterKeys, std::string> parse(std::string_view text);

  const ClusterKey& first() const { return keys_.front(); }
  // Nullptr when there is no such key.
  const ClusterKey* find(std::string_view id) const;
  // "3f9a01c4 (sends), 77b20de1"
  std::string to_string() const;

 private:
  std::vector<ClusterKey> keys_;  // never empty
};

// Null where a daemon has no cluster key.
using SharedKeys = std::shared_ptr<const ClusterKeys>;

}  // namespace torc::shell

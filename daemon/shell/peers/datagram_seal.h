// DatagramSeal: encrypts the datagrams between daemons with the cluster key, and finds out which
// are genuine. Each datagram is
//   id of the cluster key (8 characters) | 16 random bytes | AES-256-GCM of the frame | tag
// under a key of its own: HMAC-SHA256(datagram key, random bytes). So no nonce is ever used twice
// under one key, although daemons share the cluster key, keep no counter and may restart: that
// would take two equal draws of 128 bits. Used only on the loop's thread.
#pragma once

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "daemon/shell/peers/cluster_keys.h"

namespace torc::shell {

class DatagramSeal {
 public:
  static constexpr size_t kSaltBytes = 16;
  static constexpr size_t kTagBytes = 16;
  // What a sealed datagram is longer than its frame.
  static constexpr size_t kOverheadBytes = ClusterKey::kIdBytes + kSaltBytes + kTagBytes;

  explicit DatagramSeal(SharedKeys keys);

  // The result is valid until the next call, as that of open().
  std::string_view seal(std::string_view frame);
  // Empty: not from a daemon with one of our keys, or changed on the way.
  std::string_view open(std::string_view datagram);

 private:
  struct Free {
    void operator()(EVP_CIPHER_CTX* cipher) const { EVP_CIPHER_CTX_free(cipher); }
  };

  SharedKeys keys_;
  std::unique_ptr<EVP_CIPHER_CTX, Free> cipher_;
  std::string out_;
};

}  // namespace torc::shell

#include "daemon/shell/peers/peer_tls.h"

#include <array>
#include <new>
#include <utility>

namespace torc::shell {
namespace {

constexpr const char* kSuite = "TLS_AES_128_GCM_SHA256";
constexpr std::array<unsigned char, 2> kSuiteId = {0x13, 0x01};
// OpenSSL wants a name for what a session is good for, the same in the session and the context.
constexpr std::array<unsigned char, 4> kUse = {'t', 'o', 'r', 'c'};

// Where a context keeps its keys; they go when the last channel has gone.
int keys_index() {
  static const int index = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* keys, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<SharedKeys*>(keys);
      });
  return index;
}

const ClusterKeys& keys_of(SSL* ssl) {
  return **static_cast<SharedKeys*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), keys_index()));
}

// The session that a handshake with this key continues.
SSL_SESSION* session_with(SSL* ssl, const ClusterKey& key) {
  SSL_SESSION* session = SSL_SESSION_new();
  if (session == nullptr) return nullptr;
  if (SSL_SESSION_set1_master_key(session, key.streams.data(), key.streams.size()) == 0 ||
      SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, kSuiteId.data())) == 0 ||
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 0 ||
      SSL_SESSION_set1_id_context(session, kUse.data(), kUse.size()) == 0) {
    SSL_SESSION_free(session);
    return nullptr;
  }
  SSL_set_app_data(ssl, const_cast<ClusterKey*>(&key));
  return session;
}

int offer_key(SSL* ssl, const EVP_MD* /*digest*/, const unsigned char** id, size_t* id_bytes,
              SSL_SESSION** session) {
  const ClusterKey& key = keys_of(ssl).first();
  *id = reinterpret_cast<const unsigned char*>(key.id.data());
  *id_bytes = key.id.size();
  *session = session_with(ssl, key);
  return *session != nullptr ? 1 : 0;
}

// Without a session the handshake fails, since there is no certificate.
int find_key(SSL* ssl, const unsigned char* id, size_t id_bytes, SSL_SESSION** session) {
  const ClusterKey* key = keys_of(ssl).find({reinterpret_cast<const char*>(id), id_bytes});
  *session = key != nullptr ? session_with(ssl, *key) : nullptr;
  return key == nullptr || *session != nullptr ? 1 : 0;
}

}  // namespace

TlsContext peer_tls(SharedKeys keys) {
  TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  if (!context) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context.get(), kSuite);
  SSL_CTX_set_session_id_context(context.get(), kUse.data(), kUse.size());
  // A server that shows a certificate instead of the key is refused, as no authority is trusted.
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  // Only the cluster key opens a connection, not an earlier one.
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_ex_data(context.get(), keys_index(), new SharedKeys(std::move(keys)));
  SSL_CTX_set_psk_use_session_callback(context.get(), offer_key);
  SSL_CTX_set_psk_find_session_callback(context.get(), find_key);
  return context;
}

std::string_view key_id_of(const TlsChannel& channel) {
  const auto* key = static_cast<const ClusterKey*>(SSL_get_app_data(channel.ssl()));
  return key != nullptr ? std::string_view(key->id) : std::string_view();
}

}  // namespace torc::shell

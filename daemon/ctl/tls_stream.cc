#include "daemon/ctl/tls_stream.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <new>

namespace torc::ctl {
namespace {

std::string last_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason == nullptr ? "cannot be used" : reason;
}

}  // namespace

std::expected<TlsStream, std::string> TlsStream::open(int socket, const std::string& host,
                                                      const TlsOptions& options) {
  ERR_clear_error();
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                  SSL_CTX_free);
  if (!context) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  // An intermediate authority counts without its root, as in the daemon.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  const bool has_authorities =
      options.authorities.empty()
          ? SSL_CTX_set_default_verify_paths(context.get()) == 1
          : SSL_CTX_load_verify_file(context.get(), options.authorities.c_str()) == 1;
  if (!has_authorities)
    return std::unexpected("--tls-ca " + options.authorities + ": " + last_error());
  if (!options.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context.get(), options.certificate.c_str()) != 1) {
      return std::unexpected("--tls-cert " + options.certificate + ": " + last_error());
    }
    if (SSL_CTX_use_PrivateKey_file(context.get(), options.key.c_str(), SSL_FILETYPE_PEM) != 1) {
      return std::unexpected("--tls-key " + options.key + ": " + last_error());
    }
    if (SSL_CTX_check_private_key(context.get()) != 1) {  // it is of another type
      return std::unexpected("--tls-key " + options.key + ": it is not the key of the certificate");
    }
  }

  TlsStream stream(SSL_new(context.get()));
  SSL* ssl = stream.ssl_.get();
  if (ssl == nullptr) throw std::bad_alloc();
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) != 1) {
    SSL_set1_host(ssl, host.c_str());
    SSL_set_tlsext_host_name(ssl, host.c_str());
  }
  ERR_clear_error();
  SSL_set_fd(ssl, socket);
  errno = 0;
  if (SSL_connect(ssl) == 1) return stream;
  const int system_error = errno;
  const long verdict = SSL_get_verify_result(ssl);
  if (verdict != X509_V_OK) {
    return std::unexpected("its certificate is refused: " +
                           std::string(X509_verify_cert_error_string(verdict)));
  }
  if (system_error == EAGAIN) {
    return std::unexpected(
        "no answer in time to the TLS handshake, which --tls-ca or TORC_TLS_CA asks for");
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_WRONG_VERSION_NUMBER) {
    return std::unexpected("no TLS: it runs without --tls-cert, or has too many clients");
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE) {
    return std::unexpected(
        "no TLS: the handshake is refused; is this its peer port, and not its client port?");
  }
  if (ERR_peek_last_error() != 0) return std::unexpected("no TLS: " + last_error());
  return std::unexpected("no TLS: " + std::string(system_error == 0 ? "the connection was closed"
                                                                    : std::strerror(system_error)));
}

bool TlsStream::write(std::string_view bytes) {
  errno = 0;
  size_t written = 0;
  return bytes.empty() || SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &written) == 1;
}

size_t TlsStream::read(char* bytes, size_t size) {
  errno = 0;
  size_t got = 0;
  ERR_clear_error();
  if (SSL_read_ex(ssl_.get(), bytes, size, &got) == 1) return got;
  const int alert = ERR_GET_REASON(ERR_peek_last_error()) - SSL_AD_REASON_OFFSET;
  if (alert >= 0 && alert <= UINT8_MAX) alert_ = last_error();
  return 0;
}

}  // namespace torc::ctl

#include "daemon/shell/clients/tls_files.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>
#include <vector>

namespace torc::shell {
namespace {

// With TLS 1.2; those of 1.3 are all like these: with forward secrecy, and authenticated.
constexpr const char* kCiphers = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr std::time_t kClocksDifferSeconds = 10;
constexpr std::time_t kWarnSeconds = std::time_t{30} * 24 * 3600;

TlsContext new_context() {
  TlsContext context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  if (!context) throw std::bad_alloc();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_cipher_list(context.get(), kCiphers);
  // Resumed sessions would outlive a change of the authorities.
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context.get(), 0);
  // A silent connection gives its buffers back, 34 KiB.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  // An encrypted key is an error; the default would ask at the terminal.
  SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return 0; });
  return context;
}

std::time_t time_of(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return timegm(&parts);
}

std::string wrong(const char* flag, const std::string& path) {
  const unsigned long code = ERR_get_error();  // the first is the cause
  const char* reason =
      ERR_SYSTEM_ERROR(code) ? std::strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
  ERR_clear_error();
  return std::string(flag) + " " + path + ": " + (reason == nullptr ? "cannot be used" : reason);
}

}  // namespace

TlsFiles::TlsFiles(Paths paths)
    : paths_(std::move(paths)), files_({paths_.certificate, paths_.key, paths_.authorities}) {}

std::expected<std::shared_ptr<TlsFiles>, std::string> TlsFiles::open(Paths paths) {
  std::shared_ptr<TlsFiles> files(new TlsFiles(std::move(paths)));
  auto context = files->read();
  if (!context) return std::unexpected(std::move(context.error()));
  files->context_ = *std::move(context);
  return files;
}

std::expected<TlsContext, std::string> TlsFiles::read() const {
  ERR_clear_error();
  TlsContext made = new_context();
  SSL_CTX* context = made.get();
  if (SSL_CTX_use_certificate_chain_file(context, paths_.certificate.c_str()) != 1) {
    return std::unexpected(wrong("--tls-cert", paths_.certificate));
  }
  // This also compares the two, but only if their keys are of one type.
  if (SSL_CTX_use_PrivateKey_file(context, paths_.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return std::unexpected(wrong("--tls-key", paths_.key));
  }
  if (SSL_CTX_check_private_key(context) != 1) {
    ERR_clear_error();
    return std::unexpected("--tls-key " + paths_.key + ": it is not the key of the certificate");
  }
  if (paths_.authorities.empty()) return made;
  STACK_OF(X509_NAME)* names = SSL_load_client_CA_file(paths_.authorities.c_str());
  if (names == nullptr) return std::unexpected(wrong("--tls-ca", paths_.authorities));
  SSL_CTX_set_client_CA_list(context, names);  // takes them
  if (SSL_CTX_load_verify_file(context, paths_.authorities.c_str()) != 1) {
    return std::unexpected(wrong("--tls-ca", paths_.authorities));
  }
  // An intermediate authority counts without its root, which would admit more clients.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  return made;
}

std::string TlsFiles::alarm(std::time_t now) const {
  const TlsContext held = context();
  std::vector<const X509*> chain{SSL_CTX_get0_certificate(held.get())};
  STACK_OF(X509)* others = nullptr;
  SSL_CTX_get0_chain_certs(held.get(), &others);
  for (int i = 0; i < sk_X509_num(others); ++i) chain.push_back(sk_X509_value(others, i));
  const char* words = "";
  for (const X509* certificate : chain) {
    const std::time_t end = time_of(X509_get0_notAfter(certificate));
    const std::time_t begin = time_of(X509_get0_notBefore(certificate));
    if (now + kClocksDifferSeconds < begin)
      return "the TLS certificate is not valid yet: clients refuse this daemon";
    if (end < now) return "the TLS certificate has expired: clients refuse this daemon";
    if (end - now < std::min(kWarnSeconds, (end - begin) / 4))
      words = "the TLS certificate expires soon";
  }
  return words;
}

void TlsFiles::reload() {
  if (!files_.has_changed()) return;
  auto context = read();
  if (!context) {
    spdlog::error("{}; new connections get the certificate that was read before", context.error());
    return;
  }
  spdlog::info("the TLS files were read again; the certificate is {}", paths_.certificate);
  const std::lock_guard lock(mutex_);
  context_ = *std::move(context);
}

}  // namespace torc::shell

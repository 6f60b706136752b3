// TlsStream: TLS over the connected, blocking socket of a Client. The hiredis of Debian 12 has
// none. Checks that the daemon's certificate is for the host that was asked for. One thread.
#pragma once

#include <openssl/ssl.h>

#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

namespace torc::ctl {

struct TlsOptions {
  bool on = false;
  std::string authorities;  // PEM file; empty: those of the system
  std::string certificate;  // PEM files, if the daemon asks for a certificate
  std::string key;
};

class TlsStream {
 public:
  // The socket stays the caller's, with its time limits, and must outlive the stream.
  static std::expected<TlsStream, std::string> open(int socket, const std::string& host,
                                                    const TlsOptions& options);

  // False: the connection is broken, or the time is over; errno is 0 or says why.
  bool write(std::string_view bytes);
  // 0 in the same cases.
  size_t read(char* bytes, size_t size);
  // With which the daemon has ended the connection; empty if none. Under TLS 1.3 it refuses a
  // certificate only after open() has succeeded.
  const std::string& alert() const { return alert_; }

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };
  explicit TlsStream(SSL* ssl) : ssl_(ssl) {}

  std::unique_ptr<SSL, Free> ssl_;
  std::string alert_;
};

}  // namespace torc::ctl

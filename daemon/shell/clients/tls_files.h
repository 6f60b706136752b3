// TlsFiles: the certificate that this daemon shows to clients, read from files, and again when they
// have changed. Connections keep the certificate they began with.
#pragma once

#include <ctime>
#include <expected>
#include <memory>
#include <mutex>
#include <string>

#include "daemon/shell/file_watch.h"
#include "daemon/shell/tls_channel.h"

namespace torc::shell {

class TlsFiles {
 public:
  struct Paths {
    std::string certificate;  // PEM; the authorities between may follow
    std::string key;
    std::string authorities;  // of clients' certificates; empty: none is asked for
  };

  // The error names the flag and the file.
  static std::expected<std::shared_ptr<TlsFiles>, std::string> open(Paths paths);

  // For new connections. Called by any thread.
  TlsContext context() const {
    const std::lock_guard lock(mutex_);
    return context_;
  }

  // Empty unless the certificate, or one of its chain, is not valid yet, or has less than 30 days
  // and less than a quarter of its life left.
  std::string alarm(std::time_t now) const;

  // Reads the files again if they have changed. New ones that cannot be used change nothing, and
  // the log says why. Called by one thread, now and then.
  void reload();

 private:
  explicit TlsFiles(Paths paths);
  std::expected<TlsContext, std::string> read() const;

  const Paths paths_;
  FileWatch files_;
  mutable std::mutex mutex_;  // of what follows
  TlsContext context_;
};

}  // namespace torc::shell

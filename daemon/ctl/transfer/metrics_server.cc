#include "daemon/ctl/transfer/metrics_server.h"

#include <microhttpd.h>
#include <netdb.h>

#include <cerrno>
#include <csignal>
#include <cstring>

namespace torc::ctl {
namespace {

constexpr unsigned kScraperIdleSecondsMax = 5;

MHD_Result send_metrics(void* lag, MHD_Connection* connection, const char* /*url*/,
                        const char* /*method*/, const char* /*version*/, const char* /*upload*/,
                        size_t* /*upload_bytes*/, void** /*context*/) {
  std::string page = static_cast<const Lag*>(lag)->metrics();
  const std::unique_ptr<MHD_Response, decltype(&MHD_destroy_response)> response(
      MHD_create_response_from_buffer(page.size(), page.data(), MHD_RESPMEM_MUST_COPY),
      MHD_destroy_response);
  if (!response) return MHD_NO;
  MHD_add_response_header(response.get(), "Content-Type", "text/plain; version=0.0.4");
  return MHD_queue_response(connection, MHD_HTTP_OK, response.get());
}

}  // namespace

std::expected<std::shared_ptr<MHD_Daemon>, std::string> serve_metrics(const Endpoint& address,
                                                                      Lag& lag) {
  const std::string failure = "cannot serve the metrics at " + address.to_string() + ": ";
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (const int code = ::getaddrinfo(address.host.c_str(), port.c_str(), nullptr, &found))
    return std::unexpected(failure + ::gai_strerror(code));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, ::freeaddrinfo);
  // The new thread inherits this mask, and so leaves the signals to the follower.
  sigset_t all{};
  sigset_t former{};
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &former);
  const unsigned family = found->ai_family == AF_INET6 ? MHD_USE_IPv6 : MHD_NO_FLAG;
  MHD_Daemon* const server =
      MHD_start_daemon(MHD_USE_AUTO_INTERNAL_THREAD | family, 0, nullptr, nullptr, send_metrics,
                       &lag, MHD_OPTION_SOCK_ADDR, found->ai_addr, MHD_OPTION_CONNECTION_TIMEOUT,
                       kScraperIdleSecondsMax, MHD_OPTION_END);
  const int error = errno;
  pthread_sigmask(SIG_SETMASK, &former, nullptr);
  if (server == nullptr) return std::unexpected(failure + std::strerror(error));
  return std::shared_ptr<MHD_Daemon>(server, MHD_stop_daemon);
}

}  // namespace torc::ctl

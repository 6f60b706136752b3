// HttpServer: HTTP on one thread, by libmicrohttpd. A connection that is slow to ask or to read
// costs no thread, and gives way when there are too many. Only an answer that has to wait for
// something gets a thread, for that long. Created and destroyed by one thread.
#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <variant>

#include "membership/address.h"

namespace torc::shell {

struct HttpRequest {
  std::string method;
  std::string path;
  std::string host;           // of the client: its address
  std::string authorization;  // the header; empty if there is none
  std::string host_header;    // likewise
  bool is_from_loopback = false;
};

struct HttpPage {
  int code = 200;
  const char* type = "text/plain; charset=utf-8";
  std::string body{};
};

class HttpServer {
 public:
  static constexpr size_t kConnectionsMax = 100;

  // A page, or a function that may block until it has one.
  using Answer = std::variant<HttpPage, std::function<HttpPage()>>;
  // Called by the server's thread, so it must not block. It has to keep the functions that run at
  // once well below kConnectionsMax.
  using Handler = std::function<Answer(const HttpRequest&)>;

  static std::expected<std::unique_ptr<HttpServer>, std::string> open(const Address& address,
                                                                      Handler handler);
  // Waits for the functions that run.
  ~HttpServer();

 private:
  struct Impl;  // keeps the library's header out of this one
  explicit HttpServer(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace torc::shell

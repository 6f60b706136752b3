// ClientNames: what a client has said about itself, with CLIENT SETNAME, CLIENT SETINFO or HELLO. A
// plain value.
#pragma once

#include <string>

namespace torc::resp {

struct ClientNames {
  std::string name;
  std::string library;
  std::string library_version;

  bool operator==(const ClientNames&) const = default;
};

}  // namespace torc::resp

// The TLS of the streams between daemons: version 1.3, in which both sides prove that they have one
// cluster key (an external PSK, RFC 8446 section 2.2). There are no certificates. Each connection
// has fresh keys (ECDHE), so a cluster key that is stolen later opens no recorded stream.
#pragma once

#include <string_view>

#include "daemon/shell/peers/cluster_keys.h"
#include "daemon/shell/tls_channel.h"

namespace torc::shell {

// For both sides of a connection. Channels keep the keys with which they began.
TlsContext peer_tls(SharedKeys keys);

// The id of the cluster key of this connection; empty while the other side has not shown one.
std::string_view key_id_of(const TlsChannel& channel);

}  // namespace torc::shell

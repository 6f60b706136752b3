// StreamLoss: why a stream to another daemon has ended, or could not be made. A plain value.
#pragma once

namespace torc::membership {

enum class StreamLoss {
  kBroken,   // closed, reset, timed out, or no route
  kRefused,  // the connection was refused: no process listens there, or a firewall rejects it
};

}  // namespace torc::membership

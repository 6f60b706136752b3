// QuietProtobuf: while one exists, Protobuf does not report each malformed string on stderr. For
// tests that feed it garbage.
#pragma once

#include <google/protobuf/stubs/common.h>

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#else
#include <google/protobuf/stubs/logging.h>
#endif

namespace torc {

#if GOOGLE_PROTOBUF_VERSION >= 4022000
// From version 22 on it logs through Abseil.
class QuietProtobuf {
 public:
  QuietProtobuf() { absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal); }
  ~QuietProtobuf() { absl::SetMinLogLevel(level_); }
  QuietProtobuf(const QuietProtobuf&) = delete;
  QuietProtobuf& operator=(const QuietProtobuf&) = delete;

 private:
  const absl::LogSeverityAtLeast level_ = absl::MinLogLevel();
};
#else
using QuietProtobuf = google::protobuf::LogSilencer;
#endif

}  // namespace torc

#include "membership/node_id.h"

#include <absl/strings/str_cat.h>

namespace torc {

std::string NodeId::to_string() const {
  return absl::StrCat(absl::Hex(value, absl::kZeroPad16));
}

}  // namespace torc

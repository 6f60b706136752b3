#include "tests/source_dir.h"

namespace torc {

std::filesystem::path source_dir() {
  return TORC_SOURCE_DIR;
}

}  // namespace torc

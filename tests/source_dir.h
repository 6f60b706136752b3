// Where the checkout is, for the tests that compare the manual or a list with the code. Only
// source_dir.cc names it, so that all checkouts share the other units in ccache.
#pragma once

#include <filesystem>

namespace torc {

std::filesystem::path source_dir();

}  // namespace torc

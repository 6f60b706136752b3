#include "storage/rocks/process_end.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace torc::storage {
namespace {
void (*last_words)(const std::string&) = [](const std::string& words) {
  std::fprintf(stderr, "%s\n", words.c_str());
};
}  // namespace

void set_last_words(void (*say)(const std::string&)) {
  last_words = say;
}

void end_process(const std::string& error) {
  ::alarm(5);  // ends the process if standard error hangs
  last_words("torcd: ends, since its store takes no more writes; start it again: " + error);
  std::_Exit(EXIT_FAILURE);
}

}  // namespace torc::storage

#include "storage/rocks/background_jobs.h"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "storage/rocks/rocks_engine.h"
#include "tests/storage/helper_process.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::background_jobs_test {
namespace {

[[noreturn]] void write_until_the_end(Engine& engine) {
  const std::vector<Mutation> large{{"large", std::string(4 << 20, 'v')}};
  constexpr int kWritesMax = 100;  // more than the memtables hold
  for (int i = 0; i < kWritesMax; ++i) static_cast<void>(engine.write(large, false));
  ::_exit(0);
}

TEST_CASE("background jobs: a process whose store takes no more writes ends, and loses nothing") {
  const TempDir temp;
  const int status = run_helper("helper: a writer without file descriptors", temp.data());
  REQUIRE(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == EXIT_FAILURE);
  const auto engine = RocksEngine::open(temp.data());
  REQUIRE(engine);
  const std::vector<std::string> keys{"synced"};
  CHECK((*engine)->multi_get(keys).front().value() == "v");
}

TEST_CASE("helper: a writer without file descriptors" * doctest::skip()) {
  const char* dir = helper_dir();
  if (dir == nullptr) return;
  const auto engine = RocksEngine::open(dir).value();
  const std::vector<Mutation> small{{"synced", "v"}};
  if (!engine->write(small, true).ok()) ::_exit(126);
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = 3;
  setrlimit(RLIMIT_NOFILE, &files);
  write_until_the_end(*engine);
}

TEST_CASE("background jobs: so does one whose new table is damaged when it is read back") {
  const TempDir temp;
  const int status = run_helper("helper: a writer whose tables are damaged", temp.data());
  REQUIRE(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == EXIT_FAILURE);
}

TEST_CASE("helper: a writer whose tables are damaged" * doctest::skip()) {
  const char* dir = helper_dir();
  if (dir == nullptr) return;
  const auto engine = RocksEngine::open(dir, {.memtable_bytes = 3 << 20}).value();
  // A race with each flush. One that is won is enough.
  std::thread([dir] {
    for (std::error_code gone;;) {
      for (const auto& file : std::filesystem::directory_iterator(dir, gone)) {
        if (file.path().extension() != ".sst") continue;
        std::fstream table(file.path(), std::ios::in | std::ios::out | std::ios::binary);
        table.seekp(-8, std::ios::end) << "damaged!";
      }
    }
  }).detach();
  write_until_the_end(*engine);
}

}  // namespace
}  // namespace torc::storage::background_jobs_test

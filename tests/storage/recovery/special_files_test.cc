// Named pipes that take the names of an open store's files. Each case hangs without its check.
#include "storage/recovery/special_files.h"

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/store_files.h"
#include "tests/storage/helper_process.h"
#include "tests/storage/temp_dir.h"

namespace torc::storage::special_files_test {
namespace {

namespace fs = std::filesystem;

void make_pipe(const fs::path& path) {
  fs::remove(path);
  REQUIRE(::mkfifo(path.c_str(), 0644) == 0);
}

TEST_CASE("special files: a pipe in place of a file that the store needs is damage") {
  const TempDir temp;
  const fs::path dir = temp.data();
  const Mutation mutation{"key", "value"};
  REQUIRE((*RocksEngine::open(dir))->write(std::span(&mutation, 1), true).ok());
  const auto engine = *RocksEngine::open(dir);
  fs::path file = dir / "CURRENT";
  SUBCASE("CURRENT") {}
  SUBCASE("the manifest") {
    file = dir / manifest_of(dir);
  }
  SUBCASE("a table") {
    file = files_of(dir, ".sst").at(0);
  }
  make_pipe(file);
  CHECK(engine->damage().contains(file.string() + " was replaced by a named pipe"));
}

TEST_CASE("special files: a pipe reads as an empty file, and cannot be written") {
  const TempDir temp;
  fs::create_directories(temp.data());
  const fs::path pipe = fs::path(temp.data()) / "000007.log";
  make_pipe(pipe);
  CHECK(open_to_read(pipe).get() == EOF);
  CHECK(open_to_write(pipe).fail());
}

TEST_CASE("special files: a pipe with the name of the next log or table ends the process") {
  for (const char* extension : {".log", ".sst"}) {
    CAPTURE(extension);
    const TempDir temp;
    const int status = run_helper("helper: a writer beside pipes", temp.data() + extension);
    REQUIRE(WIFEXITED(status));
    CHECK(WEXITSTATUS(status) == EXIT_FAILURE);
  }
}

// The pipes have the extension of the directory.
TEST_CASE("helper: a writer beside pipes" * doctest::skip()) {
  if (helper_dir() == nullptr) return;
  const fs::path dir = helper_dir();
  const auto engine = RocksEngine::open(dir, {.memtable_bytes = 3 << 20}).value();
  for (int number = 10; number < 100; ++number) {
    const fs::path next = dir / ("0000" + std::to_string(number) + dir.extension().string());
    ::mkfifo(next.c_str(), 0644);  // unless the store has such a file
  }
  const std::vector<Mutation> large{{"large", std::string(4 << 20, 'v')}};
  for (int i = 0; i < 100; ++i) static_cast<void>(engine->write(large, false));
  ::_exit(0);
}

}  // namespace
}  // namespace torc::storage::special_files_test

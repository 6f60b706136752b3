// Named pipes that take the names of an open store's files. Each case hangs without its check.
#include "storage/special_files.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <filesystem>

#include "storage/rocks_engine.h"
#include "storage/store_files.h"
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

TEST_CASE("special files: a pipe with the name of the next log or table fails the writes") {
  for (const char* extension : {".log", ".sst"}) {
    CAPTURE(extension);
    const TempDir dir;
    const auto engine = *RocksEngine::open(dir.data(), {.memtable_bytes = 1 << 20});
    for (int number = 10; number < 100; ++number) {
      const fs::path next = fs::path(dir.data()) / ("0000" + std::to_string(number) + extension);
      if (!fs::exists(next)) make_pipe(next);
    }
    const std::string value(100'000, 'v');
    Status status;
    for (int i = 0; i < 1000 && status.ok(); ++i) {
      const std::string key = std::to_string(i);
      const Mutation mutation{key, value};
      status = engine->write(std::span(&mutation, 1), false);
    }
    CHECK_MESSAGE(status.message().contains("is a named pipe"), status.message());
  }
}

}  // namespace
}  // namespace torc::storage::special_files_test

#include "daemon/shell/peers/cluster_keys.h"

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "daemon/shell/peers/cluster_key_file.h"

namespace torc::shell::cluster_keys_test {
namespace {

const std::string kA(64, 'a');
const std::string kB(64, 'b');

TEST_CASE(
    "cluster keys: the first line sends, all are accepted, comments and blanks do not count") {
  const auto keys = ClusterKeys::parse("# old and new\n\n  " + kA + "  # since May\r\n" + kB);
  REQUIRE(keys);
  const std::string a = ClusterKeys::parse(kA)->first().id;
  const std::string b = ClusterKeys::parse(kB)->first().id;
  CHECK(a != b);
  CHECK(a.size() == ClusterKey::kIdBytes);
  CHECK(keys->first().id == a);
  CHECK(keys->find(b)->id == b);
  CHECK(keys->find("") == nullptr);
  CHECK(keys->to_string() == a + " (sends), " + b);
}

TEST_CASE("cluster keys: each use has a secret of its own, and none is the key itself") {
  const auto keys = ClusterKeys::parse(kA);
  REQUIRE(keys);
  const ClusterKey& key = keys->first();
  ClusterKey::Secret itself;
  itself.fill(0xaa);
  CHECK(key.streams != key.datagrams);
  CHECK(key.streams != itself);
  CHECK(key.datagrams != itself);
  CHECK(kA.find(key.id) == kA.npos);
}

TEST_CASE("cluster keys: the error names the line and tells nothing of the key") {
  struct Row {
    std::string text;
    const char* words;
  };
  std::string many;
  for (size_t i = 0; i <= ClusterKeys::kKeysMax; ++i) many += kA + "\n";
  for (const Row& row :
       {Row{"", "no key"}, Row{"# " + kA, "no key"},
        Row{kA + "\n" + kB.substr(1), "line 2: expected 64"}, Row{kA + "c", "line 1: expected 64"},
        Row{kB.substr(1) + "x", "line 1: expected 64"}, Row{many, "more than 16"}}) {
    CAPTURE(row.words);
    const auto keys = ClusterKeys::parse(row.text);
    REQUIRE_FALSE(keys);
    CHECK(keys.error().find(row.words) != std::string::npos);
    CHECK(keys.error().find("aaaa") == std::string::npos);
    CHECK(keys.error().find("bbbb") == std::string::npos);
  }
}

// A key file that goes when the test ends. Each content has a time of its own.
class KeyFile {
 public:
  explicit KeyFile(const std::string& text) { write(text); }
  ~KeyFile() { std::filesystem::remove(path); }
  void write(const std::string& text) {
    std::ofstream(path) << text;
    std::filesystem::last_write_time(
        path, std::filesystem::file_time_type::clock::now() + std::chrono::seconds(++writes_));
  }
  const std::string path = std::filesystem::temp_directory_path() /
                           ("torc_cluster_keys_test_" + std::to_string(getpid()));

 private:
  int writes_ = 0;
};

TEST_CASE("cluster key file: a new content counts, a bad one leaves the keys as they were") {
  KeyFile file(kA);
  auto opened = ClusterKeyFile::open(file.path);
  REQUIRE(opened);
  const SharedKeys first = opened->keys();
  // A change counts when it is seen a second time.
  const auto changes = [&] { return opened->refresh() || opened->refresh(); };
  CHECK_FALSE(changes());

  file.write("not a key");
  CHECK_FALSE(changes());
  CHECK(opened->keys() == first);
  std::filesystem::remove(file.path);
  CHECK_FALSE(changes());
  CHECK(opened->keys() == first);

  file.write(kB + "\n" + kA);
  CHECK(changes());
  CHECK(opened->keys()->first().id == ClusterKeys::parse(kB)->first().id);
  CHECK(opened->keys()->find(first->first().id) != nullptr);
  CHECK_FALSE(changes());
}

TEST_CASE("cluster key file: a byte order mark and CRLF do not change the key") {
  const KeyFile file("\xEF\xBB\xBF" + kA + "\r\n");
  const auto opened = ClusterKeyFile::open(file.path);
  REQUIRE(opened);
  CHECK(opened->keys()->first().id == ClusterKeys::parse(kA)->first().id);
}

TEST_CASE("cluster key file: one that cannot be used is an error that names it") {
  const KeyFile file("x");
  for (const std::string& path : {file.path, file.path + "_none", std::string("/")}) {
    const auto opened = ClusterKeyFile::open(path);
    REQUIRE_FALSE(opened);
    CHECK(opened.error().starts_with(path + ": "));
  }
  CHECK_FALSE(ClusterKeyFile().refresh());
  CHECK(ClusterKeyFile().keys() == nullptr);
}

}  // namespace
}  // namespace torc::shell::cluster_keys_test

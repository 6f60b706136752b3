#include "daemon/main/start_watch.h"

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace torc::start_watch_test {
namespace {

namespace fs = std::filesystem;

constexpr const char* kUser =
    "app = { password = '$scrypt$ln=10,r=8,p=1$U29kaXVtQ2hsb3JpZGU$"
    "VBc2h9Jl5DImvZFLAVJn4v3UEIqgWTf7VJ7OsMJ2ooU' }\n";

struct Files {
  const fs::path dir = fs::temp_directory_path() / ("torc_start_watch_" + std::to_string(getpid()));
  const std::string settings = dir / "torcd.toml";
  const std::string users = dir / "users.toml";
  const std::string key = dir / "cluster.key";
  const std::string sound = "data-dir = 'd'\nclient = 'db1.example'\nusers = '" + users +
                            "'\ncluster-key = '" + key + "'\n";

  Files() {
    fs::create_directory(dir);
    std::ofstream(settings) << sound;
    std::ofstream(users) << kUser;
    std::ofstream(key) << std::string(64, 'a');
  }
  ~Files() { fs::remove_all(dir); }

  StartWatch watch() const {
    const std::vector<const char*> flags = {"torcd", "--config", settings.c_str()};
    const auto resolve = [](const std::string&, uint16_t) -> HostAddresses {
      FAIL_CHECK("a name was looked up");
      return std::unexpected("unknown");
    };
    return {*read_command_line(3, flags.data()), {"box", resolve}};
  }
};

// A change counts at the second look.
std::string alarm_of(StartWatch& watch) {
  watch.problem();
  return watch.problem();
}

}  // namespace

TEST_CASE("start watch: each file that would stop the next start is an alarm until it is mended") {
  const Files files;
  StartWatch watch = files.watch();
  CHECK(alarm_of(watch) == "");

  std::ofstream(files.users, std::ios::app) << kUser;
  CHECK(alarm_of(watch).contains("--users " + files.users + ": line 2"));
  std::ofstream(files.users) << kUser;
  CHECK(alarm_of(watch) == "");

  fs::remove(files.key);
  CHECK(alarm_of(watch).contains("--cluster-key " + files.key));
  std::ofstream(files.key) << std::string(64, 'b');
  CHECK(alarm_of(watch) == "");

  std::ofstream(files.settings) << files.sound << "wieght = 2";
  CHECK(alarm_of(watch).contains("did you mean weight?"));
  std::ofstream(files.settings) << files.sound << "tls-cert = '" << files.key << "'\ntls-key = 'k'";
  CHECK(alarm_of(watch).contains("--tls-cert " + files.key));
  std::ofstream(files.settings) << files.sound;
  CHECK(alarm_of(watch) == "");
}

TEST_CASE("start watch: it follows the settings to files that the daemon has never read") {
  const Files files;
  StartWatch watch = files.watch();
  CHECK(alarm_of(watch) == "");
  const std::string other = files.dir / "other.toml";
  std::ofstream(files.settings) << "data-dir = 'd'\nusers = '" << other << "'";
  CHECK(alarm_of(watch).contains(other));
  std::ofstream(other) << kUser;
  CHECK(alarm_of(watch) == "");
}

TEST_CASE("start watch: it waits for no pipe") {
  const Files files;
  const std::string pipe = files.dir / "pipe";
  REQUIRE(mkfifo(pipe.c_str(), 0600) == 0);
  std::ofstream(files.settings) << files.sound << "tls-cert = '" << pipe << "'\ntls-key = 'k'";
  StartWatch watch = files.watch();
  CHECK(alarm_of(watch) == "");
  fs::rename(pipe, files.settings);
  CHECK(alarm_of(watch).contains("--config"));
}

}  // namespace torc::start_watch_test

// torcd: one daemon of a torc cluster.
#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "daemon/main/check_command.h"
#include "daemon/main/config.h"
#include "daemon/main/loop_config.h"
#include "daemon/main/open_store.h"
#include "daemon/main/secrets.h"
#include "daemon/main/start_watch.h"
#include "daemon/node/base/state/disk_state.h"
#include "daemon/node/epochs/durable_state.h"
#include "daemon/shell/event_loop.h"
#include "daemon/shell/file_plan.h"
#include "daemon/shell/log.h"
#include "daemon/shell/lost_store.h"
#include "daemon/shell/memory_plan.h"
#include "daemon/shell/peers/cluster_key_file.h"
#include "daemon/shell/peers/datagram_seal.h"
#include "daemon/shell/stop_signals.h"
#include "daemon/version.h"
#include "storage/engine/remedy.h"
#include "storage/executor/batch_executor.h"
#include "storage/rocks/checkpoint_reader.h"
#include "storage/rocks/data_dir.h"
#include "storage/rocks/process_end.h"
#include "storage/rocks/rocks_engine.h"

namespace torc {
namespace {

using storage::Verdict;

constexpr int kBadConfig = 2;
constexpr int kFailed = static_cast<int>(node::ExitCode::kFailed);
constexpr int kRefused = static_cast<int>(node::ExitCode::kRefused);

// Raises the number of files to what the system allows, and returns it.
rlim_t raise_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// A standard stream that is closed would be the next file that is opened, and the log go into it.
void open_standard_streams() {
  int file = 0;
  do {
    file = ::open("/dev/null", O_RDWR);
  } while (file >= 0 && file <= STDERR_FILENO);
  if (file >= 0) ::close(file);
}

// What the daemon creates is private by its umask. This hides what was there before.
void make_private(const std::filesystem::path& dir) {
  using std::filesystem::perms;
  constexpr perms kOfOthers = perms::group_all | perms::others_all;
  std::error_code error;
  const perms mode = std::filesystem::status(dir, error).permissions();
  if (!std::filesystem::is_directory(dir, error) || (mode & kOfOthers) == perms::none) return;
  // Other users depend on a directory like /tmp.
  if ((mode & perms::sticky_bit) != perms::none)
    return spdlog::warn("{} is shared with other users: give --data-dir its own", dir.string());
  std::filesystem::permissions(dir, mode & ~kOfOthers, error);
  if (error) return spdlog::warn("{} stays open to other users: {}", dir.string(), error.message());
  spdlog::info("{} is now closed to other users", dir.string());
}

int fail(int exit_code, const std::string& why) {
  shell::say_last_words("torcd: " + why);
  return exit_code;
}

int exit_code_of(const Status& status) {
  const bool refused =
      status.code() == StatusCode::kInUse || status.code() == StatusCode::kUnsupported;
  return refused ? kRefused : kFailed;
}

// How a daemon ended, or why it did not begin.
struct Ending {
  int exit_code = kFailed;
  std::string error;                  // for standard error; empty when it has been logged
  Verdict verdict = Verdict::kSound;  // another one only if that has ended it
  bool is_replaced = false;           // the disk is not to blame for that verdict
  bool reopens = false;               // the same store is to be opened again
};

// Runs the daemon on the store as it is.
Ending serve(const Config& config, Secrets& secrets, StartWatch& watch, const StorePast& past,
             shell::CrashPoint crash_at) {
  shell::EventLoopConfig settings = loop_config(config);
  storage::StoreMemory memory;
  size_t value_bytes_max = storage::BatchExecutor::kValueBytesMax;
  if (config.memory_mib != 0) {
    value_bytes_max = shell::plan_memory(size_t{config.memory_mib} << 20, settings, memory);
  }
  if (config.cache_mib != 0) memory.cache_bytes = size_t{config.cache_mib} << 20;
  const rlim_t files = raise_file_limit();
  if (const size_t needed = shell::files_min(settings.clients.threads); files < needed) {
    return {kBadConfig,
            fmt::format(
                "only {} open files are allowed, and it needs {}: raise the limit (ulimit -n){}",
                files, needed, config.client_threads > 0 ? ", or lower --client-threads" : "")};
  }
  const size_t clients_max = settings.clients.clients_max;
  shell::plan_files(files, settings, memory);
  if (settings.clients.clients_max < clients_max) {
    spdlog::warn("only {} open files are allowed: at most {} clients", files,
                 settings.clients.clients_max);
  }
  shell::LostStore lost(config.data_dir);
  const bool gets_copy = lost.has_copy();
  const auto store = open_store(config, past, memory);
  if (!store) {
    const Status& error = store.error();
    const std::string advice = error.code() == StatusCode::kDiskFull ? lost.room_advice() : "";
    return {exit_code_of(error), error.message() + advice,
            error.code() == StatusCode::kCorruption ? Verdict::kUnreadable : Verdict::kSound};
  }
  if (gets_copy) lost.note_copy();
  storage::BatchExecutor executor(*store->engine, value_bytes_max);

  settings.node.repairs = past.repairs;
  settings.node.former_cluster = past.place.cluster_id();
  settings.node.former_id = {past.place.node_id()};
  if (const auto place = lost.place())
    settings.node.former_rack = place->has_rack() ? place->rack() : config.rack;
  settings.access = secrets.clients;
  settings.crash_at = std::move(crash_at);
  settings.cluster_key = secrets.peers;
  settings.start_problem = [&watch] { return watch.problem(); };
  if (secrets.peers.keys())
    settings.node.gossip.packet_bytes_max -= shell::DatagramSeal::kOverheadBytes;
  auto loop = shell::EventLoop::open(std::move(settings), executor);
  if (!loop) return {kFailed, loop.error()};
  spdlog::info("listens: clients {}, peers {}, http {}", config.client.to_string(),
               config.peer.to_string(), config.http.to_string());
  const node::ExitCode code = (*loop)->run();
  secrets.peers = (*loop)->cluster_key();  // its keys may have changed
  if ((*loop)->reopens()) return {.error = {}, .reopens = true};
  if ((*loop)->is_store_lost()) {
    const std::string cause = store->loss.empty() ? "" : "at its start, " + store->loss + "; ";
    return {kFailed, cause + (*loop)->stop_reason(), Verdict::kBehind,
            code == node::ExitCode::kReplaced};
  }
  shell::ignore_stop_signals();
  loop->reset();  // its threads may log and write until they have ended
  if (code == node::ExitCode::kStopped) {
    if (const std::string damage = store->engine->damage(); !damage.empty())
      spdlog::error("stops with a damaged store: {}", damage);
  }
  spdlog::info("stopped with exit code {}", static_cast<int>(code));
  return {static_cast<int>(code), {}};
}

// The same settings, with the last addresses of the other members: the topology knows only where
// each of them joined.
Config with_others(Config config, const pb::Place& place) {
  for (const std::string& bytes : place.left()) {
    const Address left = Address::from_bytes(bytes);
    if (std::erase(config.join, left) == 0) continue;
    config.left.push_back(left);
    spdlog::info("--join {} is left out: the cluster has moved away from there", left.to_string());
  }
  for (const auto* addresses : {&place.seeds(), &place.others()}) {
    for (const std::string& bytes : *addresses) {
      const Address other = Address::from_bytes(bytes);
      if (other && std::ranges::find(config.join, other) == config.join.end()) {
        config.join.push_back(other);
      }
    }
  }
  return config;
}

// The same daemon with an empty store: it takes over the name that its data directory belongs to,
// whatever the settings say now, and gets a copy of its data.
Config as_heir(Config config, pb::Place place) {
  // It has moved again, and the others may be back where they were.
  if (Address::from_bytes(place.peer()) != config.advertise_peer) place.clear_left();
  if (config.name != place.name()) {
    spdlog::warn("the file PLACE of this data directory is of '{}'; the name '{}' is ignored",
                 place.name(), config.name);
  }
  config.name = place.name();
  config.bootstrap = false;
  config.bootstrap_expect = 0;
  config.replace = true;
  return with_others(std::move(config), place);
}

// The same settings for a daemon that does not know whose name it takes: only its store can tell.
Config as_member(Config config) {
  config.bootstrap = false;
  config.bootstrap_expect = 0;
  config.join.clear();
  config.join_names.clear();
  return config;
}

// This daemon's place in the cluster, if others can give it a copy of its data.
std::optional<pb::Place> place_to_take(const shell::LostStore& lost) {
  auto place = lost.place();
  if (place && place->others_size() == 0) place.reset();
  return place;
}

// A disk that damages one store after the other is not worth another copy.
constexpr int kDamagedMax = 3;

// `error`, with what an operator can do. `damaged`: the stores that were since the start.
std::string with_advice(std::string error, const Config& config, const shell::LostStore& lost,
                        int damaged) {
  const int others = lost.place().value_or(pb::Place()).others_size();
  // To open what is left would hide writes that others have.
  if (others > 0) error = facts_of(error);
  if (!error.contains(storage::kDamageAdvice)) error += ". " + std::string(storage::kDamageAdvice);
  if (others > 0 && damaged == kDamagedMax) {
    error +=
        ". This is the third damaged store since the start, so it does not repair itself "
        "again: check the disk";
  }
  if (others > 0 && !config.self_repair) error += node::kSelfRepairAdvice;
  if (others == 1) {
    error +=
        ". In a cluster of two, the other member can admit it only after torc remove --force: "
        "then leave out --replace, and keep this directory";
  }
  if (others == 0 && error.ends_with(storage::kDamageAdvice))  // it names no other way
    error += ". If no other member has the data, docs/SALVAGE.md says how to repair it";
  if (config.self_repair && lost.is_place_damaged())
    error += ". It cannot repair itself, since its file PLACE is damaged, too";
  return error;
}

int run(Config config, StartWatch watch) {
  shell::CrashPoint crash_at;
  if (!config.crash_at.empty()) {
    auto parsed = shell::CrashPoint::parse(config.crash_at);
    if (!parsed) return fail(kBadConfig, "--crash-at " + config.crash_at + ": " + parsed.error());
    crash_at = *std::move(parsed);
  }
  std::vector<std::string> errors;
  Secrets secrets = open_secrets(config, errors);
  if (!errors.empty()) return fail(kBadConfig, errors.front());
  if (secrets.clients.accounts) {
    for (const std::string& mistake : secrets.clients.accounts->mistakes())
      spdlog::warn("{}", mistake);
  }
  if (secrets.peers.keys()) {
    if (const std::string exposed = secrets.peers.warning(); !exposed.empty())
      spdlog::warn("{}", exposed);
    spdlog::info("cluster keys: {}", secrets.peers.keys()->to_string());
  }
  if (const Status files = storage::check_no_special_files(config.data_dir); !files.ok())
    return fail(kFailed, files.message());
  if (storage::CheckpointReader::is_backup(config.data_dir)) {
    return fail(kRefused, config.data_dir +
                              " is a part of a backup, and no data directory: "
                              "start a new cluster, and give it the parts with torc restore");
  }
  make_private(config.data_dir);
  shell::LostStore lost(config.data_dir);
  if (const Status files = lost.check_no_pipes(); !files.ok())
    return fail(kFailed, files.message());
  resolve_seeds(config, this_machine(), std::chrono::seconds(1));
  for (const HostName& name : config.join_names) {
    if (!name.addresses)
      spdlog::warn("--join: {}; it is looked up again while needed", name.addresses.error());
  }
  spdlog::info("torcd {} '{}' opens {}", version(), config.name, config.data_dir);
  lost.drop_void_draft();

  for (int damaged = 0;;) {
    const auto place = place_to_take(lost);
    const auto reason = lost.reason();
    const bool is_new = storage::RocksEngine::is_new(config.data_dir);
    Ending ending;
    if (lost.is_unfinished() || (place && is_new && !reason && config.self_repair)) {
      ending = {kFailed, "data directory " + config.data_dir + " has lost its store",
                Verdict::kUnreadable};
    } else if (reason && !place && is_new) {
      ending = {kFailed, *reason, Verdict::kUnreadable};
    } else if (reason) {
      const std::string repairs =
          *reason + "; what is left of the store lies in " + lost.path() +
          " until this daemon has a copy of its data from the others, or until the copy needs "
          "its room";
      ending = serve(place ? as_heir(config, *place) : as_member(config), secrets, watch,
                     {.repairs = repairs, .place = place.value_or(pb::Place()), .has_copies = true},
                     crash_at);
    } else if (!config.bootstrap && config.join.empty() && config.join_names.empty() && is_new) {
      return fail(kRefused, std::string(node::kNoClusterWords));
    } else {
      const auto known = lost.place();
      const StorePast past{.is_known = known.has_value(),
                           .name = known ? known->name() : "",
                           .has_copies = place.has_value()};
      ending = serve(known ? with_others(config, *known) : config, secrets, watch, past, crash_at);
    }
    if (ending.reopens) continue;

    damaged += !ending.is_replaced;
    const bool has_spare_copies =
        config.self_repair && place_to_take(lost) && damaged < kDamagedMax;
    switch (remedy_for(ending.verdict, has_spare_copies)) {
      case storage::Remedy::kServe:  // so it has, until something else ended it
        return ending.error.empty() ? ending.exit_code : fail(ending.exit_code, ending.error);
      case storage::Remedy::kWaitForOperator:
        return fail(ending.exit_code, with_advice(ending.error, config, lost, damaged));
      case storage::Remedy::kReplace:
        break;
    }
    // This daemon does now what the advice says.
    const std::string facts = facts_of(ending.error);
    if (ending.is_replaced && config.weight == 0) {
      spdlog::info("{}: it joins again", facts);
    } else {
      spdlog::error("{}: {}", facts,
                    lost.has_copy()
                        ? "the unfinished copy is deleted, and this daemon asks for another one"
                        : "the store is set aside, and this daemon waits until the others give it "
                          "a copy of its data. If too many of them are lost, docs/SALVAGE.md "
                          "says how to repair the store");
    }
    if (Status aside = lost.set_aside(facts); !aside.ok()) {
      return fail(exit_code_of(aside),
                  "data directory " + config.data_dir + ": " + aside.message());
    }
  }
}

int tell(const ConfigError& error) {
  if (error.exit_code == 0) {
    std::fputs(error.text.c_str(), stdout);
  } else {
    shell::say_last_words(error.text);
  }
  return error.exit_code;
}

// Reads the settings again until each advertised name has an address. A stop signal ends the
// process.
void await_names(CheckedConfig& checked, const CommandLine& command_line, const Machine& machine) {
  constexpr auto kLookupEvery = std::chrono::milliseconds(500);
  constexpr auto kLogEvery = std::chrono::seconds(30);
  auto log_at = std::chrono::steady_clock::now();
  while (!checked.awaited.empty() && checked.findings.errors.empty()) {
    if (const auto now = std::chrono::steady_clock::now(); now >= log_at) {
      for (const std::string& why : checked.awaited) spdlog::warn("{}; waits for that name", why);
      log_at = now + kLogEvery;
    }
    std::this_thread::sleep_for(kLookupEvery);
    const Findings before = std::exchange(checked, read_config(command_line, machine)).findings;
    for (const std::string& warning : checked.findings.warnings) {
      if (std::ranges::count(before.warnings, warning) == 0) spdlog::warn("{}", warning);
    }
  }
}

int start(const CommandLine& command_line, const Machine& machine) {
  CheckedConfig checked = read_config(command_line, machine);
  if (command_line.only_checks) return check_files(std::move(checked), machine) ? 0 : kBadConfig;
  if (checked.config.logs_json) shell::use_json_log();
  shell::start_log(checked.config.log_level);
  storage::set_last_words(shell::say_last_words);
  // Also before an error, which a mistyped variable may have caused.
  for (const std::string& warning : checked.findings.warnings) spdlog::warn("{}", warning);
  await_names(checked, command_line, machine);
  if (!checked.findings.errors.empty()) return tell(bad_config(checked.findings.errors.front()));
  return run(std::move(checked.config), StartWatch(command_line, machine));
}

}  // namespace
}  // namespace torc

// Read by jemalloc before main: memory that was freed goes back to the system although nothing is
// allocated any more, and large values reuse theirs like small ones.
extern "C" {
// Freed pages go back within 1 s: in the default of 10 s a burst can exceed --memory.
extern const char* malloc_conf;
const char* malloc_conf = "background_thread:true,oversize_threshold:0,dirty_decay_ms:1000";
// Null under a sanitizer, which has its own allocator.
[[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);
}

int main(int argc, char** argv) {
  // jemalloc 5.3 makes the arena of this thread before it applies oversize_threshold.
  size_t never = SIZE_MAX;
  if (mallctl != nullptr)
    mallctl("arena.0.oversize_threshold", nullptr, nullptr, &never, sizeof never);
  torc::open_standard_streams();
  ::umask(S_IRWXG | S_IRWXO);
  // A closed pipe or terminal must not end the daemon.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGHUP, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // a write beyond ulimit -f then fails, and says why
  torc::shell::exit_at_stop_signals();
  const torc::Machine machine = torc::this_machine();
  if (torc::asks_for_json_log(argc, argv, machine.environment)) torc::shell::use_json_log();
  const auto command_line = torc::read_command_line(argc, argv, machine.environment);
  if (!command_line) return torc::tell(command_line.error());
  if (command_line->only_checks) {  // a check that is cut short has not passed
    for (const int number : {SIGTERM, SIGINT}) std::signal(number, SIG_DFL);
  }
  return torc::start(*command_line, machine);
}

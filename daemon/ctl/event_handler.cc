#include "daemon/ctl/event_handler.h"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>

namespace torc::ctl {
namespace {

// The process group of the command that runs, or 0.
std::atomic<pid_t> handler_group = 0;

void stop_handler_and_exit(int signal) {
  if (const pid_t group = handler_group; group != 0) ::kill(-group, signal);
  ::_exit(0);
}

// Sets handler_group. Returns 0 or an errno.
int spawn_handler(std::string command, int input) {
  // No signal may come between the start of the command and the note of its group.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::sigprocmask(SIG_BLOCK, &all, &before);
  sigset_t ignored_here;
  sigemptyset(&ignored_here);
  sigaddset(&ignored_here, SIGPIPE);

  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &before);
  posix_spawnattr_setsigdefault(&attributes, &ignored_here);
  // A group of its own, so that a signal also reaches what the shell has started.
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);

  std::string shell = "sh";
  std::string flag = "-c";
  const std::array<char*, 4> words = {shell.data(), flag.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error = ::posix_spawn(&child, "/bin/sh", &files, &attributes, words.data(), environ);
  if (error == 0) handler_group = child;

  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
  return error;
}

}  // namespace

std::expected<void, std::string> run_handler(const std::string& command, std::string_view input) {
  // Unlike a pipe, a file takes the input whether or not the command reads it.
  const int file = ::memfd_create("event", MFD_CLOEXEC);
  const bool is_ready =
      file >= 0 && ::pwrite(file, input.data(), input.size(), 0) == std::ssize(input);
  const int error = is_ready ? spawn_handler(command, file) : errno;
  if (file >= 0) ::close(file);
  if (handler_group == 0)
    return std::unexpected(std::string("cannot be started: ") + std::strerror(error));
  int status = 0;
  while (::waitpid(handler_group, &status, 0) < 0 && errno == EINTR) {
  }
  handler_group = 0;
  if (WIFSIGNALED(status))
    return std::unexpected("was ended by signal " + std::to_string(WTERMSIG(status)));
  if (WEXITSTATUS(status) != 0)
    return std::unexpected("exited with " + std::to_string(WEXITSTATUS(status)));
  return {};
}

void exit_on_stop_signals() {
  for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, stop_handler_and_exit);
}

}  // namespace torc::ctl

#include "daemon/ctl/user_command.h"

#include <openssl/rand.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>
#include <utf8.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "daemon/ctl/files.h"
#include "daemon/input/text.h"
#include "daemon/input/toml_text.h"
#include "daemon/password.h"

namespace torc::ctl {
namespace {

constexpr size_t kSaltBytes = 16;

// The first line of standard input, without its end. It stops at one byte more than `bytes_max`.
std::string read_password(size_t bytes_max = SIZE_MAX) {
  const bool is_terminal = isatty(STDIN_FILENO) == 1;
  termios shown{};
  if (is_terminal && tcgetattr(STDIN_FILENO, &shown) == 0) {
    termios hidden = shown;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    print("password: ", stderr);
  }
  std::string password;
  for (char c = 0; password.size() <= bytes_max && std::cin.get(c) && c != '\n';) password += c;
  if (is_terminal) {
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
    print("\n", stderr);
  }
  if (password.ends_with('\r')) password.pop_back();
  return password;
}

// Also under another name, such as /dev/stdin.
bool is_standard_input(const std::string& file) {
  struct stat named{};
  struct stat input{};
  return file == "-" || (::stat(file.c_str(), &named) == 0 && ::fstat(STDIN_FILENO, &input) == 0 &&
                         named.st_dev == input.st_dev && named.st_ino == input.st_ino);
}

// JSON's strings and lists are also TOML's, but for surrogate pairs, and DEL as it is.
std::string to_toml(const nlohmann::json& value) {
  std::string text;
  for (const char c : value.dump()) text += c == '\x7f' ? "\\u007f" : std::string(1, c);
  return text;
}

// Splits them at commas, but for those in a set, or behind a backslash.
std::vector<std::string> patterns_of(const std::vector<std::string>& lists) {
  std::vector<std::string> patterns;
  for (const std::string& list : lists) {
    patterns.emplace_back();
    bool is_escaped = false;
    bool is_in_set = false;
    for (const char c : list) {
      const bool is_special = !std::exchange(is_escaped, !is_escaped && c == '\\');
      if (is_special && (c == '[' || c == ']')) is_in_set = c == '[';
      if (is_special && c == ',' && !is_in_set) {
        patterns.emplace_back();
      } else {
        patterns.back() += c;
      }
    }
  }
  std::erase(patterns, "");
  return patterns;
}

bool is_pattern(const std::string& text) {
  return utf8::is_valid(text) && text.size() <= kUserPatternBytesMax;
}

// What a user's line holds beside its name.
struct UserLine {
  std::vector<std::string> hashes;
  std::vector<std::string> rights;
  std::vector<std::string> keys;
};

std::expected<UserLine, std::string> new_user(const UserFlags& flags) {
  UserLine line{{}, flags.rights, patterns_of(flags.keys)};
  if (!std::ranges::all_of(line.keys, is_pattern)) {
    return std::unexpected("a pattern of keys is UTF-8, and has at most " +
                           std::to_string(kUserPatternBytesMax) + " bytes");
  }
  if (std::ranges::count(line.rights, "flush") > 0 && std::ranges::count(line.rights, "-flush") > 0)
    return std::unexpected(kUserFlushRule);
  return line;
}

// Of a string, or a list of them.
std::vector<std::string> strings_in(const toml::node* node) {
  if (node == nullptr) return {};
  if (!node->is_array()) return {node->value_or(std::string())};
  std::vector<std::string> strings;
  for (const toml::node& item : *node->as_array()) strings.push_back(item.value_or(std::string()));
  return strings;
}

// Its hash stays as it is: a daemon closes the connections of one that has gone.
std::expected<UserLine, std::string> user_in_file(const UserFlags& flags) {
  constexpr size_t kUsersBytesMax = 16 << 20;
  const auto text = read_file(flags.file, kUsersBytesMax);
  if (!text) return std::unexpected(text.error());
  const auto wrong = [&](const std::string& why) {
    return std::unexpected(flags.file + ": " + why);
  };
  const auto users = parse_toml(*text);
  if (!users) return wrong(users.error());
  const toml::table* const user = users->get_as<toml::table>(flags.name);
  if (user == nullptr) return wrong("there is no user '" + flags.name + "'");
  UserLine line{strings_in(user->get("password")), strings_in(user->get("rights")),
                strings_in(user->get("keys"))};
  if (line.hashes.empty() || !std::ranges::all_of(line.hashes, is_password_hash))
    return wrong("user '" + flags.name + "' has no password that `torc user` has printed");
  if (line.hashes.size() >= kUserPasswordsMax)
    return wrong("user '" + flags.name +
                 "' has two passwords already: delete the older, which is the first");
  return line;
}

}  // namespace

std::expected<void, std::string> make_user(const UserFlags& flags) {
  if (!is_user_name(flags.name)) return std::unexpected(kUserNameRule);
  auto line = flags.file.empty() ? new_user(flags) : user_in_file(flags);
  if (!line) return std::unexpected(line.error());
  const std::string password = input::plain_text(read_password());
  if (password.empty()) return std::unexpected("there is no password on standard input");
  std::string salt(kSaltBytes, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(salt.data()), kSaltBytes) != 1) {
    return std::unexpected("the system gives no random numbers");
  }
  std::vector<std::string>& hashes = line->hashes;
  hashes.push_back(hash_password(password, salt));
  print(to_toml(flags.name) +
        " = { password = " + (hashes.size() == 1 ? to_toml(hashes[0]) : to_toml(hashes)) +
        ", rights = " + to_toml(line->rights) + ", keys = " + to_toml(line->keys) + " }\n");
  return {};
}

std::expected<std::string, std::string> find_password(const std::string& file) {
  constexpr size_t kFileBytesMax = 16 * 1024;
  const char* given = std::getenv("TORC_PASSWORD");
  if (file.empty()) return given == nullptr ? "" : given;
  // The rest of standard input may be a value, or keys to import.
  auto text =
      is_standard_input(file) ? read_password(kFileBytesMax) : read_file(file, kFileBytesMax);
  if (!text) return text;
  if (text->size() > kFileBytesMax)
    return std::unexpected(file + ": more than " + std::to_string(kFileBytesMax) + " bytes");
  std::string line = text->substr(0, text->find_first_of("\r\n"));
  if (input::plain_text(line).empty())
    return std::unexpected("--password-file " + file + " holds no password");
  return line;
}

}  // namespace torc::ctl

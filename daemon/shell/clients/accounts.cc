#include "daemon/shell/clients/accounts.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/input/nearest.h"
#include "daemon/input/text.h"
#include "daemon/input/toml_text.h"
#include "daemon/password.h"
#include "daemon/shell/text_file.h"

namespace torc::shell {
namespace {

static_assert(kUserPatternBytesMax <= node::kPatternBytesMax);

// Wrong passwords that recall() tells: about as many a second as check() does.
constexpr auto kMissCost = std::chrono::milliseconds(250);
constexpr int kMissesAtOnce = 8;
constexpr size_t kHostsMax = 4096;  // that are told apart for one user
// What an unknown user's password is compared with, so that the answer takes as long.
constexpr const char* kNobodysPassword =
    "$scrypt$ln=15,r=8,p=3$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

std::optional<std::vector<std::string>> texts_of(const toml::node* node) {
  if (node == nullptr) return std::vector<std::string>();
  const toml::array* array = node->as_array();
  if (array == nullptr) return std::nullopt;
  std::vector<std::string> texts;
  for (const toml::node& item : *array) {
    auto text = item.value_exact<std::string>();
    if (!text) return std::nullopt;
    texts.push_back(*std::move(text));
  }
  return texts;
}

// What is wrong with a pattern in the words of Redis's ACL; empty for any other.
std::string redis_mistake(const std::string& pattern) {
  if (pattern == "allkeys") return R"(is one key of that name; all keys are "*")";
  const size_t tilde = pattern.starts_with('%') ? pattern.find_first_not_of("RW", 1) : 0;
  if (tilde >= pattern.size() || pattern[tilde] != '~') return "";
  const std::string prefix = pattern.substr(0, tilde + 1);
  const std::string rest = pattern.substr(tilde + 1);
  return "matches only keys that begin with " + prefix + ", unlike in Redis; write \"" + rest +
         "\", or \"" + pattern.substr(0, tilde) + "[~]" + rest + "\" if that is meant";
}

std::expected<resp::UserPtr, std::string> parse_user(std::string name, const toml::node& node,
                                                     std::vector<std::string>& mistakes) {
  const auto note = [&](const std::string& what) {
    mistakes.push_back("user '" + name + "': " + what);
  };
  const auto wrong = [&](const std::string& why) {
    return std::unexpected("user '" + name + "': " + why);
  };
  if (!is_user_name(name)) return wrong(kUserNameRule);
  const toml::table* table = node.as_table();
  if (table == nullptr) return wrong("expected { password = ..., rights = [...], keys = [...] }");
  for (const auto& [key, value] : *table) {
    if (key != "password" && key != "rights" && key != "keys") {
      return wrong("unknown key " + std::string(key.str()) +
                   input::did_you_mean(key.str(), {"password", "rights", "keys"}));
    }
  }
  resp::User user;
  user.password = table->get("password") == nullptr
                      ? ""
                      : table->get("password")->value_exact<std::string>().value_or("");
  if (!is_password_hash(user.password)) return wrong("password: expected what `torc user` prints");
  const auto rights = texts_of(table->get("rights"));
  if (!rights) return wrong("rights: expected a list of read, write, admin");
  for (const std::string& written : *rights) {
    const std::string right = input::lower_case(written);
    if (right != "read" && right != "write" && right != "admin") {
      return wrong("rights: '" + written + "' is none of read, write, admin");
    }
    (right == "read" ? user.may_read : right == "write" ? user.may_write : user.is_admin) = true;
  }
  const auto keys = texts_of(table->get("keys"));
  if (!keys) return wrong("keys: expected a list of patterns, like [\"app:*\"]");
  for (const std::string& pattern : *keys) {
    if (pattern.size() > kUserPatternBytesMax) {
      return wrong("keys: a pattern has at most " + std::to_string(kUserPatternBytesMax) +
                   " bytes");
    }
    if (const std::string mistake = redis_mistake(pattern); !mistake.empty()) {
      note("keys: \"" + pattern + "\" " + mistake);
    }
    user.keys.emplace_back(pattern);
  }
  if (!table->contains("rights")) {
    note(R"(without rights it may do nothing; add rights = ["read", "write"], or fewer)");
  }
  if (!table->contains("keys") && (user.may_read || user.may_write)) {
    note(R"(without keys it may use no key; add keys = ["*"] for all, or keys = [] for none)");
  }
  user.name = std::move(name);
  return std::make_shared<const resp::User>(std::move(user));
}

}  // namespace

std::expected<UsersFile, std::string> parse_users(std::string_view toml) {
  constexpr size_t kNamedMax = 20;
  const auto table = parse_toml(toml);
  if (!table) return std::unexpected(table.error());
  UsersFile file;
  std::string errors;
  size_t wrong = 0;
  for (const auto& [name, node] : *table) {
    const auto user = parse_user(std::string(name.str()), node, file.mistakes);
    if (user) {
      file.users.emplace((*user)->name, *user);
    } else if (++wrong <= kNamedMax) {
      errors += (errors.empty() ? "" : "; ") + user.error();
    }
  }
  if (wrong > kNamedMax) errors += "; and " + std::to_string(wrong - kNamedMax) + " more";
  if (wrong > 0) return std::unexpected(errors);
  if (file.users.empty()) return std::unexpected("there are no users in it; `torc user` makes one");
  return file;
}

Accounts::Accounts(const std::string& path) : path_(path), file_({path}) {
  if (RAND_bytes(secret_.data(), static_cast<int>(secret_.size())) != 1) throw std::bad_alloc();
}

std::expected<std::shared_ptr<Accounts>, std::string> Accounts::open(const std::string& path) {
  std::shared_ptr<Accounts> accounts(new Accounts(path));
  auto file = accounts->read();
  if (!file) return std::unexpected(std::move(file.error()));
  accounts->users_ = std::move(file->users);
  accounts->mistakes_ = std::move(file->mistakes);
  return accounts;
}

std::expected<UsersFile, std::string> Accounts::read() const {
  const auto text = read_text(path_);
  if (!text) return std::unexpected("--users " + path_ + ": " + text.error());
  auto file = parse_users(*text);
  if (!file) return std::unexpected("--users " + path_ + ": " + file.error());
  for (std::string& mistake : file->mistakes) mistake.insert(0, "--users " + path_ + ": ");
  return file;
}

Accounts::Mark Accounts::mark_of(std::string_view name, std::string_view password) const {
  const std::string both = std::string(name) + '\0' + std::string(password);
  Mark mark{};
  HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
       reinterpret_cast<const unsigned char*>(both.data()), both.size(), mark.data(), nullptr);
  return mark;
}

bool Accounts::Proof::fits(const Mark& other) const {
  return CRYPTO_memcmp(mark.data(), other.data(), mark.size()) == 0;
}

void Accounts::Proof::note(const std::string& host) {
  if (hosts.size() < kHostsMax) hosts.try_emplace(host);
}

resp::UserPtr Accounts::recall(std::string_view name, std::string_view password,
                               const std::string& host) {
  const Mark mark = mark_of(name, password);
  const Time now = std::chrono::steady_clock::now();
  const std::lock_guard lock(mutex_);
  const auto proven = proven_.find(name);
  if (proven == proven_.end()) return nullptr;
  Proof& proof = proven->second;
  const auto known = proof.hosts.find(host);
  Time& paid_at = known != proof.hosts.end() ? known->second : proof.others;
  if (paid_at > now + kMissesAtOnce * kMissCost) return nullptr;
  if (!proof.fits(mark)) {
    paid_at = std::max(paid_at, now) + kMissCost;
    return nullptr;
  }
  proof.note(host);
  return users_.find(name)->second;
}

resp::UserPtr Accounts::check(const std::string& name, const std::string& password,
                              const std::string& host) {
  const Mark mark = mark_of(name, password);
  // Even a password that was right before waits for its turn, or a guess would not.
  const std::lock_guard turn(checking_);
  std::unique_lock lock(mutex_);
  const auto before = users_.find(name);
  const resp::UserPtr user = before != users_.end() ? before->second : nullptr;
  if (const auto proven = proven_.find(name);
      proven == proven_.end() || !proven->second.fits(mark)) {
    lock.unlock();
    const bool is_right = is_password(password, user ? user->password : kNobodysPassword);
    if (user == nullptr || !is_right) return nullptr;
    lock.lock();
  }
  // The file may have been read again meanwhile.
  const auto found = users_.find(name);
  if (found == users_.end() || found->second->password != user->password) return nullptr;
  Proof& proof = proven_[name];
  proof.mark = mark;
  proof.note(host);
  return found->second;
}

void Accounts::reload() {
  if (!file_.has_changed()) return;
  auto file = read();
  if (!file) {
    spdlog::error("{}; the users stay as they are", file.error());
    return;
  }
  Users& users = file->users;
  spdlog::info("--users {} was read again: {} users", path_, users.size());
  mistakes_ = std::move(file->mistakes);
  for (const std::string& mistake : mistakes_) spdlog::warn("{}", mistake);
  const std::lock_guard lock(mutex_);
  std::erase_if(proven_, [&](const auto& proven) {
    const auto user = users.find(proven.first);
    return user == users.end() || user->second->password != users_.at(proven.first)->password;
  });
  users_ = std::move(users);
  ++times_read_;
}

resp::UserPtr Accounts::renewed(const resp::User& user) const {
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(user.name);
  if (found == users_.end() || found->second->password != user.password) return nullptr;
  return found->second;
}

}  // namespace torc::shell

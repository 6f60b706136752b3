#include "daemon/shell/clients/accounts.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <bit>
#include <format>
#include <optional>
#include <ranges>
#include <set>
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

// None unless it is one hash, or a list of few.
std::vector<std::string> hashes_of(const toml::node* node) {
  if (node == nullptr) return {};
  const auto hashes = texts_of(node).value_or(std::vector{node->value_or(std::string())});
  const bool is_sound =
      hashes.size() <= kUserPasswordsMax && std::ranges::all_of(hashes, is_password_hash);
  return is_sound ? hashes : std::vector<std::string>();
}

// REQUIRES: the user has its keys.
std::expected<void, std::string> grant_rights(const toml::node* node, resp::User& user) {
  const auto written = texts_of(node);
  if (!written) return std::unexpected(std::string("expected a list of ") + kUserRightsWords);
  std::set<std::string> rights;
  for (const std::string& right : *written) {
    if (std::ranges::count(kUserRights, input::lower_case(right)) == 0)
      return std::unexpected("'" + right + "' is none of " + kUserRightsWords);
    rights.insert(input::lower_case(right));
  }
  if (rights.contains("flush") && rights.contains("-flush")) return std::unexpected(kUserFlushRule);
  user.may_read = rights.contains("read");
  user.may_write = rights.contains("write");
  user.is_admin = rights.contains("admin");
  user.may_flush = rights.contains("flush") ||
                   (user.may_write && user.may_use_all() && !rights.contains("-flush"));
  return {};
}

resp::UserPtr find_user(const Users& users, std::string_view name, const std::string& hash) {
  const auto found = users.find(name);
  if (found == users.end()) return nullptr;
  const auto user = std::ranges::find(found->second, hash, &resp::User::password);
  return user != found->second.end() ? *user : nullptr;
}

std::expected<Users::mapped_type, std::string> parse_user(const std::string& name,
                                                          const toml::node& node,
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
  const std::vector<std::string> hashes = hashes_of(table->get("password"));
  if (hashes.empty()) return wrong("password: expected what `torc user` prints, or a list of two");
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
  if (const auto granted = grant_rights(table->get("rights"), user); !granted)
    return wrong("rights: " + granted.error());
  if (!table->contains("rights")) {
    note(R"(without rights it may do nothing; add rights = ["read", "write"], or fewer)");
  }
  if (!table->contains("keys") && (user.may_read || user.may_write)) {
    note(R"(without keys it may use no key; add keys = ["*"] for all, or keys = [] for none)");
  }
  user.name = name;
  Users::mapped_type users;
  for (const std::string& hash : hashes) {
    user.password = hash;
    users.push_back(std::make_shared<const resp::User>(user));
  }
  return users;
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
      file.users.emplace(name.str(), *user);
    } else if (++wrong <= kNamedMax) {
      errors += (errors.empty() ? "" : "; ") + user.error();
    }
  }
  if (wrong > kNamedMax) errors += "; and " + std::to_string(wrong - kNamedMax) + " more";
  if (wrong > 0) return std::unexpected(errors);
  if (file.users.empty()) return std::unexpected("there are no users in it; `torc user` makes one");
  return file;
}

uint64_t digest_of(const Users& users) {
  std::set<std::string> lines;  // so that no order in the file counts
  for (const resp::UserPtr& user : users | std::views::values | std::views::join) {
    std::set<std::string> keys;
    for (const node::Glob& pattern : user->keys) keys.insert(pattern.text());
    const std::string_view up_to_salt(user->password.data(), user->password.rfind('$'));
    lines.insert(std::format("{} {} {} {} {} {} {}", user->name, up_to_salt, user->may_read,
                             user->may_write, user->may_flush, user->is_admin, keys));
  }
  const std::string text = std::format("{}", lines);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  return std::bit_cast<std::array<uint64_t, 4>>(hash).front() | 1;
}

Accounts::Accounts(const std::string& path) : path_(path), file_({path}) {
  if (RAND_bytes(secret_.data(), static_cast<int>(secret_.size())) != 1) throw std::bad_alloc();
}

std::expected<std::shared_ptr<Accounts>, std::string> Accounts::open(const std::string& path) {
  std::shared_ptr<Accounts> accounts(new Accounts(path));
  auto file = accounts->read();
  if (!file) return std::unexpected(std::move(file.error()));
  accounts->digest_ = digest_of(file->users);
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

const std::string* Accounts::Proof::hash_of(const Mark& mark) const {
  for (const auto& [hash, known] : marks) {
    if (CRYPTO_memcmp(known.data(), mark.data(), mark.size()) == 0) return &hash;
  }
  return nullptr;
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
  const std::string* const hash = proof.hash_of(mark);
  if (hash == nullptr) {
    paid_at = std::max(paid_at, now) + kMissCost;
    return nullptr;
  }
  proof.note(host);
  return find_user(users_, name, *hash);
}

resp::UserPtr Accounts::check(const std::string& name, const std::string& password,
                              const std::string& host) {
  const Mark mark = mark_of(name, password);
  // Even a password that was right before waits for its turn, or a guess would not.
  const std::lock_guard turn(checking_);
  std::unique_lock lock(mutex_);
  const auto proven = proven_.find(name);
  const std::string* const known = proven != proven_.end() ? proven->second.hash_of(mark) : nullptr;
  std::string hash;
  if (known != nullptr) {
    hash = *known;
  } else {
    std::vector<std::string> hashes;
    if (const auto found = users_.find(name); found != users_.end()) {
      for (const resp::UserPtr& user : found->second) hashes.push_back(user->password);
    } else {
      hashes.emplace_back(kNobodysPassword);
    }
    lock.unlock();
    const auto right = std::ranges::find_if(
        hashes, [&](const std::string& one) { return is_password(password, one); });
    if (right == hashes.end()) return nullptr;
    hash = *right;
    lock.lock();
  }
  // The file may have been read again meanwhile.
  resp::UserPtr user = find_user(users_, name, hash);
  if (user == nullptr) return nullptr;
  Proof& proof = proven_[name];
  proof.marks[hash] = mark;
  proof.note(host);
  return user;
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
  digest_ = digest_of(users);
  mistakes_ = std::move(file->mistakes);
  for (const std::string& mistake : mistakes_) spdlog::warn("{}", mistake);
  const std::lock_guard lock(mutex_);
  for (auto& [name, proof] : proven_) {
    std::erase_if(proof.marks,
                  [&](const auto& mark) { return find_user(users, name, mark.first) == nullptr; });
  }
  std::erase_if(proven_, [](const auto& proven) { return proven.second.marks.empty(); });
  users_ = std::move(users);
  ++times_read_;
}

resp::UserPtr Accounts::renewed(const resp::User& user) const {
  const std::lock_guard lock(mutex_);
  return find_user(users_, user.name, user.password);
}

}  // namespace torc::shell

#include "daemon/shell/clients/accounts.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "daemon/password.h"

namespace torc::shell::accounts_test {
namespace {

// scrypt("pleaseletmein", "SodiumChloride", 1024, 8, 1), cheap; made with Python's hashlib.
constexpr const char* kCheapHash =
    "$scrypt$ln=10,r=8,p=1$U29kaXVtQ2hsb3JpZGU$VBc2h9Jl5DImvZFLAVJn4v3UEIqgWTf7VJ7OsMJ2ooU";

std::string line(const std::string& name, const std::string& password,
                 const std::string& rest = "rights = [\"read\"], keys = [\"*\"]") {
  return name + " = { password = \"" + password + "\", " + rest + " }\n";
}

struct File {
  std::string path = "/tmp/torc_accounts_test." + std::to_string(getpid());
  explicit File(const std::string& text) { write(text); }
  ~File() { std::filesystem::remove(path); }
  void write(const std::string& text) { std::ofstream(path) << text; }
};

std::string error_of(const std::string& toml) {
  const auto users = parse_users(toml);
  return users ? "" : users.error();
}

}  // namespace

TEST_CASE("password: the hash is salted, others' hashes are read, and only the password fits") {
  const std::string hash = hash_password("secret", std::string(16, 's'));
  CHECK(hash.starts_with("$scrypt$ln=15,r=8,p=3$"));
  CHECK_FALSE(hash.contains("secret"));
  CHECK(is_password_hash(hash));
  CHECK(is_password("secret", hash));
  CHECK_FALSE(is_password("Secret", hash));
  CHECK_FALSE(is_password(std::string("secret") + '\0', hash));
  CHECK(is_password("pleaseletmein", kCheapHash));
  CHECK_FALSE(is_password("", kCheapHash));
}

TEST_CASE("accounts: the digest follows users, rights and salts, but no password and no order") {
  const auto digest = [](const std::string& toml) { return digest_of(parse_users(toml)->users); };
  const std::string hash = kCheapHash;
  const std::string both = line("a", hash) + line("b", hash);
  CHECK(digest(both) == digest("# a comment\n" + line("b", hash) + line("a", hash)));

  std::string other_password = hash;
  other_password[hash.rfind('$') + 1] = 'A';
  CHECK(digest(both) == digest(line("a", hash) + line("b", other_password)));

  std::string other_salt = hash;
  other_salt[hash.find("U29k")] = 'A';
  for (const std::string& other : {std::string(), line("c", hash), line("b", other_salt),
                                   line("b", hash, R"(rights = ["write"], keys = ["*"])"),
                                   line("b", hash, R"(rights = ["read"], keys = ["b*"])")}) {
    CAPTURE(other);
    CHECK(digest(both) != digest(line("a", hash) + other));
  }
}

TEST_CASE("password: what is no hash fits no password, whatever it asks for") {
  for (const char* text : {"", "secret", "$scrypt$", "$scrypt$ln=30,r=8,p=1$AAAA$AAAA",
                           "$scrypt$ln=10,r=8,p=99999$AAAA$AAAA", "$scrypt$ln=10,r=8,p=1$AAAA$",
                           "$scrypt$ln=10,r=8,p=1$AAAA$AAAA", "$scrypt$ln=10,r=8,p=1$\"$\""}) {
    CHECK_FALSE(is_password_hash(text));
    CHECK_FALSE(is_password("", text));
  }
}

TEST_CASE("accounts: a file is taken whole or refused, and the error names the mistake") {
  const auto file = parse_users(line("alice", kCheapHash, "rights = [\"read\", \"admin\"]") +
                                line("'b*b'", kCheapHash, "keys = [\"app:*\"]"));
  REQUIRE(file);
  const Users* users = &file->users;
  REQUIRE(users->size() == 2);
  const resp::User& alice = *users->at("alice").front();
  CHECK(alice.may_read);
  CHECK_FALSE(alice.may_write);
  CHECK(alice.is_admin);
  uint64_t steps = 0;
  CHECK_FALSE(any_matches(alice.keys, "k", steps));
  CHECK(any_matches(users->at("b*b").front()->keys, "app:1", steps));

  CHECK(error_of("").contains("no users"));
  CHECK(error_of("a = {\n").contains("line 1"));
  CHECK(error_of("a = 1").contains("user 'a': expected {"));
  CHECK(error_of(line("a", "secret")).contains("user 'a': password"));
  CHECK_FALSE(error_of(line("a", "secret")).contains("secret"));
  CHECK(error_of(line("a", kCheapHash, "rights = [\"reed\"]")).contains("'reed'"));
  CHECK(error_of(line("a", kCheapHash, "rights = \"read\"")).contains("rights: expected a list"));
  CHECK(error_of(line("a", kCheapHash, "keys = [1]")).contains("keys: expected a list"));
  CHECK(error_of(line("a", kCheapHash, "right = []")).contains("right; did you mean rights?"));
  CHECK(error_of(line("'a b'", kCheapHash)).contains("name"));
}

TEST_CASE("accounts: every wrong user is named") {
  const std::string error = error_of(line("a", "plain") + line("b", kCheapHash, "keys = 1"));
  CHECK(error.contains("user 'a': password"));
  CHECK(error.contains("user 'b': keys"));
}

TEST_CASE("accounts: a user who gets less than was meant is named, and gets no more") {
  const auto mistake_in = [](const std::string& rest) {
    const auto file = parse_users(line("a", kCheapHash, rest));
    REQUIRE(file);
    uint64_t steps = 0;
    CHECK_FALSE(any_matches(file->users.at("a").front()->keys, "app:1", steps));
    return file->mistakes.empty() ? "" : file->mistakes.front();
  };
  CHECK(mistake_in("rights = ['READ']").contains("user 'a': without keys"));
  CHECK(mistake_in("keys = ['x']").contains("without rights"));
  CHECK(mistake_in("rights = ['read'], keys = ['~app:*']").contains("write \"app:*\""));
  CHECK(mistake_in("rights = ['read'], keys = ['%R~app:*']").contains("write \"app:*\""));
  CHECK(mistake_in("rights = ['read'], keys = ['allkeys']").contains("all keys are \"*\""));
  CHECK(mistake_in("rights = ['read'], keys = ['[~]app:*', '%', '']") == "");
  CHECK(mistake_in("rights = ['read'], keys = []") == "");
  CHECK(mistake_in("rights = ['admin']") == "");
}

TEST_CASE("accounts: a password is known at once after it was right, until it changes") {
  File file(line("alice", kCheapHash) + line("bob", kCheapHash));
  const auto opened = Accounts::open(file.path);
  REQUIRE(opened);
  Accounts& accounts = **opened;
  CHECK(accounts.recall("alice", "pleaseletmein", "h") == nullptr);
  CHECK(accounts.check("alice", "wrong", "h") == nullptr);
  CHECK(accounts.check("nobody", "pleaseletmein", "h") == nullptr);
  const resp::UserPtr alice = accounts.check("alice", "pleaseletmein", "h");
  REQUIRE(alice);
  CHECK(accounts.recall("alice", "pleaseletmein", "h") == alice);
  CHECK(accounts.recall("alice", "wrong", "h") == nullptr);
  CHECK(accounts.recall("bob", "pleaseletmein", "h") == nullptr);
  const resp::UserPtr bob = accounts.check("bob", "pleaseletmein", "h");
  REQUIRE(bob);

  const auto reloads = [&] {
    const uint64_t before = accounts.times_read();
    for (int look = 0; look < 2; ++look) accounts.reload();
    return accounts.times_read() != before;
  };
  CHECK_FALSE(reloads());
  file.write("bob = { password = ");
  CHECK_FALSE(reloads());  // half a file
  CHECK(accounts.renewed(*alice) == alice);

  file.write(line("bob", kCheapHash, "rights = [\"write\"]"));
  CHECK(reloads());
  CHECK(accounts.renewed(*alice) == nullptr);
  CHECK(accounts.recall("alice", "pleaseletmein", "h") == nullptr);
  REQUIRE(accounts.renewed(*bob));
  CHECK(accounts.renewed(*bob)->may_write);
  CHECK(accounts.recall("bob", "pleaseletmein", "h") == accounts.renewed(*bob));

  file.write(line("bob", hash_password("new", "salt")));
  CHECK(reloads());
  CHECK(accounts.renewed(*bob) == nullptr);  // an old password is as good as none
  CHECK(accounts.recall("bob", "pleaseletmein", "h") == nullptr);
}

TEST_CASE("accounts: write with all keys includes flush, unless that is denied") {
  const auto may_flush = [](const std::string& rest) {
    return parse_users(line("a", kCheapHash, rest)).value().users.at("a").front()->may_flush;
  };
  CHECK(may_flush("rights = ['write'], keys = ['*']"));
  CHECK(may_flush("rights = ['flush']"));
  CHECK_FALSE(may_flush("rights = ['-flush', 'write'], keys = ['*']"));
  CHECK_FALSE(may_flush("rights = ['write'], keys = ['app:*']"));
  CHECK_FALSE(may_flush("rights = ['read', 'admin'], keys = ['*']"));
  CHECK(error_of(line("a", kCheapHash, "rights = ['flush', '-flush']")).contains("contradict"));
}

TEST_CASE("accounts: of two passwords each is right, until it is removed") {
  const auto with = [](const std::string& hashes) { return "a = { password = [" + hashes + "] }"; };
  const std::string first = "'" + std::string(kCheapHash) + "'";
  const std::string second = "'" + hash_password("new", "salt") + "'";
  CHECK(error_of(with("")).contains("password: expected"));
  CHECK(error_of(with(first + ", 'plain'")).contains("password: expected"));
  CHECK(error_of(with(first + "," + second + "," + first)).contains("a list of two"));

  File file(with(first + "," + second));
  const std::shared_ptr<Accounts> accounts = *Accounts::open(file.path);
  const resp::UserPtr by_first = accounts->check("a", "pleaseletmein", "h");
  const resp::UserPtr by_second = accounts->check("a", "new", "h");
  REQUIRE((by_first && by_second));
  CHECK(accounts->recall("a", "pleaseletmein", "h") == by_first);
  CHECK(accounts->recall("a", "new", "h") == by_second);

  file.write(with(second));
  for (int look = 0; look < 2; ++look) accounts->reload();
  CHECK(accounts->renewed(*by_first) == nullptr);
  CHECK(accounts->recall("a", "pleaseletmein", "h") == nullptr);
  CHECK(accounts->check("a", "pleaseletmein", "h") == nullptr);
  CHECK(accounts->renewed(*by_second));
  CHECK(accounts->recall("a", "new", "h"));
}

TEST_CASE("accounts: a right guess among many is not told at once, but a known host is") {
  const File file(line("alice", kCheapHash));
  const std::shared_ptr<Accounts> accounts = *Accounts::open(file.path);
  REQUIRE(accounts->check("alice", "pleaseletmein", "home"));
  const auto guesses_right = [&](int round) {
    for (int i = 0; i < 100; ++i) accounts->recall("alice", "guess", std::to_string(i));
    return accounts->recall("alice", "pleaseletmein", "far" + std::to_string(round)) != nullptr;
  };
  // One may come just when a guess is free again.
  CHECK(guesses_right(1) + guesses_right(2) + guesses_right(3) <= 1);
  CHECK(accounts->recall("alice", "pleaseletmein", "home"));
  CHECK(accounts->check("alice", "pleaseletmein", "far"));
}

TEST_CASE("accounts: a path that cannot be read is an error that names it") {
  for (const std::string path : {"/nowhere/users.toml", "/", "/dev/zero"}) {
    const auto opened = Accounts::open(path);
    REQUIRE_FALSE(opened);
    CHECK(opened.error().starts_with("--users " + path + ": "));
  }
}

}  // namespace torc::shell::accounts_test

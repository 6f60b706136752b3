// Password: turns a password into text that a file may hold, and checks one against such text. Both
// are slow on purpose (scrypt, some tenths of a second), so that a stolen file does not give the
// passwords away. Pure functions, for any thread.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace torc {

// What `torc user` may print, and `torcd` reads.
constexpr size_t kUserPatternBytesMax = 1024;
constexpr const char* kUserNameRule = "a user's name has 1..128 ASCII characters without spaces";
constexpr size_t kUserPasswordsMax = 2;
constexpr auto kUserRights =
    std::to_array<std::string_view>({"read", "write", "admin", "flush", "-flush"});
constexpr const char* kUserRightsWords = "read, write, admin, flush, -flush";
constexpr const char* kUserFlushRule = "flush and -flush contradict each other";
bool is_user_name(std::string_view name);

// The PHC string format: "$scrypt$ln=15,r=8,p=3$SALT$HASH". `salt` should be 16 random bytes.
std::string hash_password(std::string_view password, std::string_view salt);

// Whether hash_password() could have made this text; other parameters are taken if they cost at
// most 128 MiB.
bool is_password_hash(std::string_view text);

// False also if `hash` is none.
bool is_password(std::string_view password, std::string_view hash);

}  // namespace torc

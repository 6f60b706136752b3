#include "daemon/password.h"

#include <absl/strings/escaping.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cstdint>
#include <new>
#include <optional>

#include "daemon/input/number.h"

namespace torc {
namespace {

// Of the cheapest settings that OWASP recommends, those with the least memory but one: 32 MiB.
constexpr unsigned kLogCost = 15;
constexpr unsigned kBlock = 8;
constexpr unsigned kRounds = 3;
constexpr size_t kHashBytes = 32;

struct Parts {
  unsigned log_cost = 0;
  unsigned rounds = 0;
  std::string salt;
  std::string hash;
};

// Without the padding, as the format has it.
std::string to_base64(std::string_view bytes) {
  std::string text = absl::Base64Escape({bytes.data(), bytes.size()});
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  constexpr size_t kCharactersMax = 128;
  std::string bytes;
  const bool is_read =
      text.size() <= kCharactersMax && absl::Base64Unescape({text.data(), text.size()}, &bytes);
  return is_read && !bytes.empty() ? std::optional(bytes) : std::nullopt;
}

std::optional<Parts> parse(std::string_view text) {
  const auto log_cost = input::take_number<unsigned>(text, "$scrypt$ln=");
  const auto block = input::take_number<unsigned>(text, ",r=");
  const auto rounds = input::take_number<unsigned>(text, ",p=");
  if (!log_cost || *log_cost < 10 || *log_cost > 17) return std::nullopt;
  if (block != kBlock || !rounds || *rounds < 1 || *rounds > 10) return std::nullopt;
  const size_t end = text.find('$', 1);
  if (!text.starts_with('$') || end == std::string_view::npos) return std::nullopt;
  auto salt = from_base64(text.substr(1, end - 1));
  auto hash = from_base64(text.substr(end + 1));
  if (!salt || !hash || hash->size() != kHashBytes) return std::nullopt;
  return Parts{*log_cost, *rounds, *std::move(salt), *std::move(hash)};
}

// Empty without memory for it.
std::string scrypt(std::string_view password, std::string_view salt, unsigned log_cost,
                   unsigned rounds) {
  const uint64_t cost = uint64_t{1} << log_cost;
  const uint64_t memory_max = 2 * 128 * kBlock * (cost + rounds);
  std::string hash(kHashBytes, '\0');
  const int done = EVP_PBE_scrypt(password.data(), password.size(),
                                  reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                                  cost, kBlock, rounds, memory_max,
                                  reinterpret_cast<unsigned char*>(hash.data()), hash.size());
  return done == 1 ? hash : "";
}

}  // namespace

bool is_user_name(std::string_view name) {
  constexpr size_t kBytesMax = 128;
  return !name.empty() && name.size() <= kBytesMax &&
         std::ranges::all_of(name, [](char c) { return c > ' ' && c < 0x7f; });
}

std::string hash_password(std::string_view password, std::string_view salt) {
  const std::string hash = scrypt(password, salt, kLogCost, kRounds);
  if (hash.empty()) throw std::bad_alloc();
  return "$scrypt$ln=" + std::to_string(kLogCost) + ",r=" + std::to_string(kBlock) +
         ",p=" + std::to_string(kRounds) + "$" + to_base64(salt) + "$" + to_base64(hash);
}

bool is_password_hash(std::string_view text) {
  return parse(text).has_value();
}

bool is_password(std::string_view password, std::string_view hash) {
  const std::optional<Parts> parts = parse(hash);
  if (!parts || password.ends_with('\0')) return false;  // HMAC pads its key with zeros
  const std::string made = scrypt(password, parts->salt, parts->log_cost, parts->rounds);
  return made.size() == parts->hash.size() &&
         CRYPTO_memcmp(made.data(), parts->hash.data(), made.size()) == 0;
}

}  // namespace torc

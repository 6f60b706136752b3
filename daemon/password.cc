#include "daemon/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <new>
#include <optional>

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
  std::string text(4 * ((bytes.size() + 2) / 3) + 1, '\0');
  const int size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                   reinterpret_cast<const unsigned char*>(bytes.data()),
                                   static_cast<int>(bytes.size()));
  text.resize(static_cast<size_t>(size));
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  constexpr size_t kCharactersMax = 128;
  if (text.empty() || text.size() > kCharactersMax || text.size() % 4 == 1) return std::nullopt;
  const size_t padding = (4 - text.size() % 4) % 4;
  const std::string padded = std::string(text) + std::string(padding, '=');
  std::string bytes(padded.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                   reinterpret_cast<const unsigned char*>(padded.data()),
                                   static_cast<int>(padded.size()));
  if (size < 0) return std::nullopt;
  bytes.resize(bytes.size() - padding);
  return bytes;
}

// Takes "PREFIXnumber" off the beginning of `text`.
std::optional<unsigned> take_number(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return std::nullopt;
  text.remove_prefix(prefix.size());
  unsigned number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return number;
}

std::optional<Parts> parse(std::string_view text) {
  const auto log_cost = take_number(text, "$scrypt$ln=");
  const auto block = take_number(text, ",r=");
  const auto rounds = take_number(text, ",p=");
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

#include "daemon/shell/peers/cluster_keys.h"

#include <absl/strings/escaping.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

#include <algorithm>
#include <new>
#include <optional>

namespace torc::shell {
namespace {

// HKDF with SHA-256 and without a salt, since the cluster key is random already.
void derive(ClusterKey::Secret& secret, std::string_view label, unsigned char* out, size_t bytes) {
  const std::unique_ptr<EVP_KDF, decltype(&EVP_KDF_free)> kdf(
      EVP_KDF_fetch(nullptr, "HKDF", nullptr), EVP_KDF_free);
  const std::unique_ptr<EVP_KDF_CTX, decltype(&EVP_KDF_CTX_free)> context(
      EVP_KDF_CTX_new(kdf.get()), EVP_KDF_CTX_free);
  std::string digest = "SHA256";
  std::string info(label);
  const std::array<OSSL_PARAM, 4> parameters = {
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, secret.data(), secret.size()),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info.data(), info.size()),
      OSSL_PARAM_construct_end()};
  if (!context || EVP_KDF_derive(context.get(), out, bytes, parameters.data()) <= 0) {
    throw std::bad_alloc();  // nothing else can fail here
  }
}

std::optional<ClusterKey::Secret> unhex(std::string_view text) {
  ClusterKey::Secret secret;
  size_t size = 0;
  const int is_read =
      OPENSSL_hexstr2buf_ex(secret.data(), secret.size(), &size, std::string(text).c_str(), '\0');
  if (is_read == 1 && size == secret.size() && text.size() == 2 * size) return secret;
  ERR_clear_error();  // TLS would take it for its own
  return std::nullopt;
}

ClusterKey key_from(ClusterKey::Secret secret) {
  ClusterKey key;
  std::array<unsigned char, ClusterKey::kIdBytes / 2> id{};
  derive(secret, "torc key id", id.data(), id.size());
  key.id = absl::BytesToHexString({reinterpret_cast<const char*>(id.data()), id.size()});
  derive(secret, "torc streams", key.streams.data(), key.streams.size());
  derive(secret, "torc datagrams", key.datagrams.data(), key.datagrams.size());
  OPENSSL_cleanse(secret.data(), secret.size());
  return key;
}

std::string_view trim(std::string_view text) {
  constexpr std::string_view kBlank = " \t\r";
  const size_t begin = text.find_first_not_of(kBlank);
  if (begin == text.npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlank) - begin + 1);
}

}  // namespace

std::expected<ClusterKeys, std::string> ClusterKeys::parse(std::string_view text) {
  ClusterKeys all;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    line = trim(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    const auto secret = unhex(line);
    if (!secret) {
      return std::unexpected("line " + std::to_string(number) +
                             ": expected 64 hexadecimal digits, as `openssl rand -hex 32` prints");
    }
    if (all.keys_.size() == kKeysMax) {
      return std::unexpected("more than " + std::to_string(kKeysMax) + " keys");
    }
    all.keys_.push_back(key_from(*secret));
  }
  if (all.keys_.empty()) return std::unexpected("no key");
  return all;
}

const ClusterKey* ClusterKeys::find(std::string_view id) const {
  const auto at = std::ranges::find(keys_, id, &ClusterKey::id);
  return at == keys_.end() ? nullptr : &*at;
}

std::string ClusterKeys::to_string() const {
  std::string text = keys_.front().id + " (sends)";
  for (size_t i = 1; i < keys_.size(); ++i) text += ", " + keys_[i].id;
  return text;
}

}  // namespace torc::shell

#include "daemon/shell/peers/datagram_seal.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <new>

namespace torc::shell {
namespace {

constexpr size_t kHeaderBytes = ClusterKey::kIdBytes + DatagramSeal::kSaltBytes;
constexpr std::array<unsigned char, 12> kNonce{};  // each key is used once

unsigned char* as_unsigned(char* text) {
  return reinterpret_cast<unsigned char*>(text);
}
const unsigned char* as_unsigned(const char* text) {
  return reinterpret_cast<const unsigned char*>(text);
}

// Prepares `cipher` for the one datagram with this header, which is authenticated as well.
bool begin(EVP_CIPHER_CTX* cipher, const ClusterKey& key, std::string_view header, bool encrypts) {
  ClusterKey::Secret own;
  const std::string_view salt = header.substr(ClusterKey::kIdBytes);
  int ignored = 0;
  const bool begun =
      HMAC(EVP_sha256(), key.datagrams.data(), static_cast<int>(key.datagrams.size()),
           as_unsigned(salt.data()), salt.size(), own.data(), nullptr) != nullptr &&
      EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, own.data(), kNonce.data(),
                        encrypts ? 1 : 0) != 0 &&
      EVP_CipherUpdate(cipher, nullptr, &ignored, as_unsigned(header.data()),
                       static_cast<int>(header.size())) != 0;
  OPENSSL_cleanse(own.data(), own.size());
  return begun;
}

}  // namespace

DatagramSeal::DatagramSeal(SharedKeys keys)
    : keys_(std::move(keys)), cipher_(EVP_CIPHER_CTX_new()) {
  if (!cipher_) throw std::bad_alloc();
}

std::string_view DatagramSeal::seal(std::string_view frame) {
  out_.assign(keys_->first().id);
  out_.resize(frame.size() + kOverheadBytes);
  char* text = out_.data() + kHeaderBytes;
  char* tag = text + frame.size();
  int written = 0;
  const bool sealed =
      RAND_bytes(as_unsigned(out_.data() + ClusterKey::kIdBytes), kSaltBytes) == 1 &&
      begin(cipher_.get(), keys_->first(), {out_.data(), kHeaderBytes}, true) &&
      EVP_CipherUpdate(cipher_.get(), as_unsigned(text), &written, as_unsigned(frame.data()),
                       static_cast<int>(frame.size())) != 0 &&
      EVP_CipherFinal_ex(cipher_.get(), as_unsigned(tag), &written) != 0 &&
      EVP_CIPHER_CTX_ctrl(cipher_.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag) != 0;
  if (!sealed) throw std::bad_alloc();  // nothing else can fail here
  return out_;
}

std::string_view DatagramSeal::open(std::string_view datagram) {
  if (datagram.size() <= kOverheadBytes) return {};
  const std::string_view header = datagram.substr(0, kHeaderBytes);
  const std::string_view text = datagram.substr(kHeaderBytes, datagram.size() - kOverheadBytes);
  std::string tag(datagram.substr(datagram.size() - kTagBytes));
  const ClusterKey* key = keys_->find(header.substr(0, ClusterKey::kIdBytes));
  if (key == nullptr || !begin(cipher_.get(), *key, header, false)) return {};
  out_.resize(text.size());
  int written = 0;
  const bool genuine =
      EVP_CipherUpdate(cipher_.get(), as_unsigned(out_.data()), &written, as_unsigned(text.data()),
                       static_cast<int>(text.size())) != 0 &&
      EVP_CIPHER_CTX_ctrl(cipher_.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) != 0 &&
      EVP_CipherFinal_ex(cipher_.get(), as_unsigned(tag.data()), &written) > 0;
  return genuine ? std::string_view(out_) : std::string_view();
}

}  // namespace torc::shell

// Certificate: a key and a certificate that it signs itself, in files of a test.
#pragma once

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>

namespace torc::shell {

struct Certificate {
  explicit Certificate(const std::string& name)
      : path("/tmp/torc_certificate_test." + std::to_string(getpid()) + "." + name + ".crt"),
        key_path(path + ".key") {
    make(name);
  }
  ~Certificate() {
    std::filesystem::remove(path);
    std::filesystem::remove(key_path);
  }

  // Replaces both files.
  void make(const std::string& name, bool is_rsa = false) const {
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        is_rsa ? EVP_RSA_gen(2048) : EVP_EC_gen("P-256"), EVP_PKEY_free);
    const std::unique_ptr<X509, decltype(&X509_free)> made(X509_new(), X509_free);
    X509_set_version(made.get(), X509_VERSION_3);
    X509_gmtime_adj(X509_getm_notBefore(made.get()), -3600);
    X509_gmtime_adj(X509_getm_notAfter(made.get()), 3600);
    X509_set_pubkey(made.get(), key.get());
    X509_NAME* subject = X509_get_subject_name(made.get());
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509_set_issuer_name(made.get(), subject);
    X509_sign(made.get(), key.get(), EVP_sha256());
    const std::unique_ptr<std::FILE, decltype(&std::fclose)> to(std::fopen(path.c_str(), "w"),
                                                                std::fclose);
    const std::unique_ptr<std::FILE, decltype(&std::fclose)> key_to(
        std::fopen(key_path.c_str(), "w"), std::fclose);
    PEM_write_X509(to.get(), made.get());
    PEM_write_PrivateKey(key_to.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  }

  std::string path;
  std::string key_path;
};

}  // namespace torc::shell

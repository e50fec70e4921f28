#include "server/runtime/net/tls_context.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <system_error>

#include "server/runtime/net/certificate_files.h"
#include "server/runtime/net/revocation_lists.h"
#include "server/runtime/net/tls_names.h"

namespace leveret::server {
namespace {

using LoginFrom = config::TlsSettings::LoginFrom;

void require_tls(long result, const std::string& what) {
  if (result != 1) throw std::runtime_error("TLS: cannot use " + what + ": " + take_tls_error());
}

std::string login_name_of(const X509* certificate, LoginFrom from) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  if (from == LoginFrom::kSubject) return openssl_name_text(subject);
  if (from == LoginFrom::kCommonName) {
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    // Refuse a subject with several common names, because the authority may have checked only one.
    if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return "";
    return utf8_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  }
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  const int type = from == LoginFrom::kDns     ? GEN_DNS
                   : from == LoginFrom::kEmail ? GEN_EMAIL
                                               : GEN_URI;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == type) return utf8_of(name->d.ia5);
  }
  return "";
}

void ask_for_certificates(SSL_CTX* context, const config::TlsSettings& settings) {
  using Clients = config::TlsSettings::Clients;
  if (settings.client_certificates == Clients::kNone) return;
  require_tls(SSL_CTX_load_verify_file(context, settings.ca_file.c_str()),
              "the authorities in " + settings.ca_file);
  SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(settings.ca_file.c_str()));
  const bool required = settings.client_certificates == Clients::kRequired;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                     nullptr);
  if (settings.verify_depth) SSL_CTX_set_verify_depth(context, *settings.verify_depth);
}

// A certificate file without a chain gets its intermediates from `ca_file`, as in RabbitMQ. That
// file may well be about clients only, so it is no error if the issuer is not in it.
void complete_chain(SSL_CTX* context, const std::string& ca_file) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  if (ca_file.empty() || sk_X509_num(chain) > 0) return;
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(),
                                                                      X509_STORE_free);
  require_tls(store != nullptr, "OpenSSL");
  if (X509_STORE_load_file(store.get(), ca_file.c_str()) != 1) {
    spdlog::warn("TLS: cannot read intermediate certificates from {}: {}", ca_file,
                 take_tls_error());
    return;
  }
  SSL_CTX_set1_chain_cert_store(context, store.get());
  SSL_CTX_build_cert_chain(context,
                           SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR | SSL_BUILD_CHAIN_FLAG_NO_ROOT);
  ERR_clear_error();
}

}  // namespace

std::string take_tls_error() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::generic_category().message(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason == nullptr ? "" : reason;
}

std::string fingerprint_of_files(const config::TlsSettings& settings) {
  std::vector<std::string> files{settings.ca_file};
  files.insert(files.end(), settings.crl_files.begin(), settings.crl_files.end());
  for (const auto& certificate : settings.certificates)
    files.insert(files.end(), {certificate.file, certificate.key_file});
  std::string stamp;
  for (const std::string& file : files) {
    struct stat status {};
    if (::stat(file.c_str(), &status) == 0 && !S_ISREG(status.st_mode)) return "";
    stamp += fmt::format("{}:{}:{}:{}.{};", status.st_dev, status.st_ino, status.st_size,
                         status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
  }
  return stamp;
}

SSL_CTX* TlsContext::add_context(const config::TlsSettings::Certificate& certificate) {
  SSL_CTX* context = contexts_.emplace_back(SSL_CTX_new(TLS_method()), SSL_CTX_free).get();
  require_tls(context != nullptr, "OpenSSL");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // AMQP and HTTP mark the end of their messages, so a missing close_notify is harmless. Session
  // resumption is off, so that the certificate is checked for every connection.
  SSL_CTX_set_options(context,
                      SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  if (certificate.file.empty()) return context;
  // With a password, even an empty one, OpenSSL does not ask the terminal.
  std::string password = certificate.key_password;
  SSL_CTX_set_default_passwd_cb_userdata(context, password.data());
  require_tls(SSL_CTX_use_certificate_chain_file(context, certificate.file.c_str()),
              "the certificate in " + certificate.file);
  require_tls(
      SSL_CTX_use_PrivateKey_file(context, certificate.key_file.c_str(), SSL_FILETYPE_PEM) == 1 &&
          SSL_CTX_check_private_key(context) == 1,
      "the key in " + certificate.key_file);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  return context;
}

TlsContext::TlsContext(const config::TlsSettings& settings)
    : settings_(settings), stamp_(fingerprint_of_files(settings)) {
  try {
    load(settings);
    if (!stamp_.empty()) files_ = read_tls_files(settings);
  } catch (const std::runtime_error& error) {
    TlsFallback* fallback = TlsFallback::current();
    const auto kept = fallback == nullptr ? std::nullopt : fallback->redirect(settings);
    if (!kept) throw;
    spdlog::warn("{}; the last valid TLS files stay in use", error.what());
    contexts_.clear();
    report_ = {};
    load(*kept);
    files_ = fallback->files();
  }
}

void TlsContext::load(const config::TlsSettings& settings) {
  const Authorities authorities(settings.ca_file);
  const bool checks_clients = settings.client_certificates != config::TlsSettings::Clients::kNone;
  for (const auto& certificate : settings.certificates) {
    const std::string& name = settings_.certificates.at(contexts_.size()).file;
    SSL_CTX* context = add_context(certificate);
    require_tls(!certificate.file.empty(), "a certificate without a file");
    if (settings.only_1_3) SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    if (settings.only_1_2) SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
    if (settings.kernel) SSL_CTX_set_options(context, SSL_OP_ENABLE_KTLS);
    SSL_CTX_set_dh_auto(context, 1);
    require_tls(SSL_CTX_set_cipher_list(context, settings.ciphers.c_str()),
                "the ciphers " + settings.ciphers);
    if (!settings.cipher_suites.empty()) {
      require_tls(SSL_CTX_set_ciphersuites(context, settings.cipher_suites.c_str()),
                  "the cipher suites " + settings.cipher_suites);
    }
    ask_for_certificates(context, settings);
    report_chain(context, name, authorities, settings_.ca_file, &report_);
    complete_chain(context, settings.ca_file);
  }
  if (checks_clients) report_authorities(authorities, settings_, &report_);
  if (!settings.crl_files.empty()) {
    revocation_lists_ = std::make_shared<RevocationLists>();
    for (std::size_t i = 0; i < settings.crl_files.size(); ++i)
      revocation_lists_->add(settings.crl_files[i], settings_.crl_files.at(i), authorities,
                             &report_);
    for (const auto& context : contexts_) revocation_lists_->apply_to(context.get());
  }
  SSL_CTX_set_tlsext_servername_callback(native(), choose_by_name);
  SSL_CTX_set_tlsext_servername_arg(native(), this);
}

TlsContext::TlsContext(const TlsClientSettings& settings) {
  SSL_CTX* context = add_context(settings.certificate);
  if (!settings.verify) return;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (settings.ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else {
    require_tls(SSL_CTX_load_verify_file(context, settings.ca_file.c_str()),
                "the authorities in " + settings.ca_file);
    // The file may have an intermediate authority without its root. libcurl shares only the store.
    X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  }
}

TlsContext::TlsContext(const SharedSecret& secret) {
  static constexpr const char* kIdentity = "leveret";
  SSL_CTX* context = add_context({});
  const std::string labelled = "key between nodes of Leveret: " + secret.text;
  require_tls(EVP_Digest(labelled.data(), labelled.size(), shared_key_.data(), nullptr,
                         EVP_sha256(), nullptr),
              "the secret");
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  require_tls(
      SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"),
      "the cipher suites");
  // Each client of a follower costs a handshake, and X25519 needs a tenth of the CPU time of P-384,
  // which a system may prefer. The other groups are for peers that offer only those. Where X25519
  // is not allowed, the system's list stays.
  if (SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521:X448") != 1) ERR_clear_error();
  // A tunnel must distinguish an orderly close (close_notify) from a lost connection.
  SSL_CTX_clear_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_app_data(context, this);
  SSL_CTX_set_psk_server_callback(
      context, [](SSL* connection, const char*, unsigned char* key, unsigned capacity) {
        return copy_shared_key(connection, key, capacity);
      });
  SSL_CTX_set_psk_client_callback(
      context, [](SSL* connection, const char*, char* identity, unsigned identity_capacity,
                  unsigned char* key, unsigned capacity) {
        // A server that lacks the key could offer a certificate instead. No authority is trusted.
        SSL_set_verify(connection, SSL_VERIFY_PEER, nullptr);
        std::snprintf(identity, identity_capacity, "%s", kIdentity);
        return copy_shared_key(connection, key, capacity);
      });
}

unsigned TlsContext::copy_shared_key(SSL* connection, unsigned char* into, unsigned capacity) {
  const auto& key =
      static_cast<const TlsContext*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(connection)))
          ->shared_key_;
  if (capacity < key.size()) return 0;
  std::copy(key.begin(), key.end(), into);
  return static_cast<unsigned>(key.size());
}

int TlsContext::choose_by_name(SSL* connection, int* /*alert*/, void* self) {
  const char* name = SSL_get_servername(connection, TLSEXT_NAMETYPE_host_name);
  if (name == nullptr) return SSL_TLSEXT_ERR_NOACK;
  for (const auto& context : static_cast<const TlsContext*>(self)->contexts_) {
    if (X509_check_host(SSL_CTX_get0_certificate(context.get()), name, 0, 0, nullptr) != 1)
      continue;
    SSL_set_SSL_CTX(connection, context.get());
    return SSL_TLSEXT_ERR_OK;
  }
  return SSL_TLSEXT_ERR_NOACK;
}

TlsInfo TlsContext::tls_info_of(const SSL* connection) const {
  TlsInfo facts;
  facts.protocol = SSL_version(connection) == TLS1_3_VERSION ? "tlsv1.3" : "tlsv1.2";
  facts.cipher = SSL_get_cipher_name(connection);
  const X509* certificate = SSL_get0_peer_certificate(connection);
  if (certificate == nullptr || SSL_get_verify_result(connection) != X509_V_OK) return facts;
  facts.subject = rabbitmq_name_text(X509_get_subject_name(certificate));
  facts.issuer = rabbitmq_name_text(X509_get_issuer_name(certificate));
  facts.validity = fmt::format("{:%FT%TZ} - {:%FT%TZ}",
                               fmt::gmtime(seconds_since_1970(X509_get0_notBefore(certificate))),
                               fmt::gmtime(seconds_since_1970(X509_get0_notAfter(certificate))));
  facts.login_name = login_name_of(certificate, settings_.login_from);
  return facts;
}

}  // namespace leveret::server

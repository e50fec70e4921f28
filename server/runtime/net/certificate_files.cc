#include "server/runtime/net/certificate_files.h"

#include <algorithm>
#include <filesystem>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <spdlog/spdlog.h>

#include "server/runtime/net/tls_names.h"

namespace leveret::server {
namespace {

CertificateReport::Expiry expiry_of_certificate(const X509* certificate) {
  return {seconds_since_1970(X509_get0_notAfter(certificate)),
          openssl_name_text(X509_get_subject_name(certificate))};
}

bool expires_later(const X509* one, const X509* other) {
  return ASN1_TIME_compare(X509_get0_notAfter(one), X509_get0_notAfter(other)) > 0;
}

}  // namespace

std::time_t seconds_since_1970(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return timegm(&parts);
}

Authorities::Authorities(const std::string& file) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file, ignored)) return;
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_file(file.c_str(), "r"), BIO_free);
  // With a password, even an empty one, OpenSSL does not ask the terminal.
  std::string password;
  STACK_OF(X509_INFO)* all =
      input ? PEM_X509_INFO_read_bio(input.get(), nullptr, nullptr, password.data()) : nullptr;
  for (int i = 0; i < sk_X509_INFO_num(all); ++i) {
    const X509_INFO* item = sk_X509_INFO_value(all, i);
    has_revocation_list |= item->crl != nullptr;
    if (item->x509 != nullptr && X509_up_ref(item->x509) == 1)
      certificates.emplace_back(item->x509, X509_free);
  }
  sk_X509_INFO_pop_free(all, X509_INFO_free);
  ERR_clear_error();
}

X509* Authorities::issuer_of(X509* certificate) const {
  X509* found = nullptr;
  for (const auto& it : certificates) {
    if (X509_check_issued(it.get(), certificate) == X509_V_OK &&
        (found == nullptr || expires_later(it.get(), found)))
      found = it.get();
  }
  return found;
}

void report_chain(SSL_CTX* context, const std::string& file, const Authorities& authorities,
                  const std::string& ca_file, CertificateReport* report) {
  X509* last = SSL_CTX_get0_certificate(context);
  report->note_expiry(file, expiry_of_certificate(last));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&chain));
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    last = sk_X509_value(chain, i);
    report->note_expiry(file, expiry_of_certificate(last));
  }
  // The count ends a cycle of authorities that have signed each other.
  for (std::size_t left = authorities.certificates.size(); left > 0; --left) {
    X509* issuer = authorities.issuer_of(last);
    if (issuer == nullptr || X509_cmp(issuer, last) == 0) break;
    last = issuer;
    report->note_expiry(ca_file, expiry_of_certificate(last));
  }
}

void report_authorities(const Authorities& authorities, const config::TlsSettings& settings,
                        CertificateReport* report) {
  for (const auto& one : authorities.certificates) {
    const auto replaces = [&one](const auto& other) {
      return X509_subject_name_cmp(other.get(), one.get()) == 0 &&
             expires_later(other.get(), one.get());
    };
    if (std::ranges::none_of(authorities.certificates, replaces))
      report->note_expiry(settings.ca_file, expiry_of_certificate(one.get()));
  }
  if (!authorities.has_revocation_list || !settings.crl_files.empty()) return;
  const std::string text = "the revocation list in " + settings.ca_file +
                           " is ignored, so revoked certificates are accepted. Name it in tls.crl";
  spdlog::warn("TLS: {}", text);
  report->unused_lists.insert(text);
}

}  // namespace leveret::server

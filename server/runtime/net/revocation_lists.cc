#include "server/runtime/net/revocation_lists.h"

#include <algorithm>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <spdlog/spdlog.h>
#include <stdexcept>

#include "server/runtime/net/tls_context.h"
#include "server/runtime/net/tls_names.h"

namespace leveret::server {
namespace {

[[noreturn]] void refuse_revocation_list(const std::string& name, const std::string& reason) {
  ERR_clear_error();
  throw std::runtime_error("TLS: cannot use the revocation list in " + name + ": " + reason);
}

std::vector<std::shared_ptr<X509_CRL>> read_revocation_lists(const std::string& path,
                                                             const std::string& name) {
  ERR_clear_error();
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_file(path.c_str(), "rb"), BIO_free);
  if (!input) refuse_revocation_list(name, take_tls_error());
  std::vector<std::shared_ptr<X509_CRL>> lists;
  constexpr int kLineEndBytes = 2;
  std::string password;
  while (X509_CRL* list = PEM_read_bio_X509_CRL(input.get(), nullptr, nullptr, password.data()))
    lists.emplace_back(list, X509_CRL_free);
  bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  if (lists.empty() && BIO_seek(input.get(), 0) == 0) {
    int end = 0;
    while (X509_CRL* list = d2i_X509_CRL_bio(input.get(), nullptr)) {
      lists.emplace_back(list, X509_CRL_free);
      end = BIO_tell(input.get());
    }
    if (!lists.empty()) is_at_end = BIO_tell(input.get()) - end <= kLineEndBytes;
  }
  if (!is_at_end) refuse_revocation_list(name, "it is incomplete or corrupt");
  if (lists.empty()) refuse_revocation_list(name, "the file has no list in PEM or DER format");
  return lists;
}

bool has_signed_list(X509* authority, X509_CRL* list) {
  const bool is_valid = X509_CRL_verify(list, X509_get0_pubkey(authority)) == 1;
  ERR_clear_error();
  return is_valid;
}

}  // namespace

void RevocationLists::add(const std::string& path, const std::string& name,
                          const Authorities& authorities, CertificateReport* report) {
  for (const auto& list : read_revocation_lists(path, name)) {
    const X509_NAME* issuer = X509_CRL_get_issuer(list.get());
    bool has_issuer = false;
    bool is_signed = false;
    for (const auto& authority : authorities.certificates) {
      if (X509_NAME_cmp(X509_get_subject_name(authority.get()), issuer) != 0) continue;
      has_issuer = true;
      is_signed = is_signed || has_signed_list(authority.get(), list.get());
    }
    if (has_issuer && !is_signed)
      refuse_revocation_list(name,
                             "the authority " + openssl_name_text(issuer) + " has not signed it");
    if (!has_issuer) {
      report->unused_lists.insert(fmt::format(
          "the revocation list {} is from {}, which is not in tls.ca. It applies only to clients "
          "that send that authority's certificate. Add the authority, or use the right list",
          name, openssl_name_text(issuer)));
    }
    if (const ASN1_TIME* next = X509_CRL_get0_nextUpdate(list.get())) {
      const std::int64_t at_s = seconds_since_1970(next);
      std::int64_t& earliest = report->list_expiries_s.try_emplace(name, at_s).first->second;
      earliest = std::min(earliest, at_s);
    }
    // The first search would sort the entries, while other threads read them.
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list.get()));
    lists_.push_back(list);
  }
  ERR_clear_error();
}

void RevocationLists::apply_to(SSL_CTX* context) {
  SSL_CTX_set_cert_verify_callback(context, verify, this);
}

bool RevocationLists::is_revoked(X509* certificate, X509* issuer) const {
  return std::ranges::any_of(lists_, [&](const auto& list) {
    X509_REVOKED* entry = nullptr;
    // An authority with a new key may keep its name, and use the same serial numbers again.
    return X509_CRL_get0_by_cert(list.get(), &entry, certificate) == 1 &&
           has_signed_list(issuer, list.get());
  });
}

int RevocationLists::verify(X509_STORE_CTX* verification, void* self) {
  if (X509_verify_cert(verification) != 1) return 0;
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(verification);
  const int count = sk_X509_num(chain);
  for (int i = 0; i < count; ++i) {
    X509* certificate = sk_X509_value(chain, i);
    X509* issuer = sk_X509_value(chain, std::min(i + 1, count - 1));
    if (!static_cast<const RevocationLists*>(self)->is_revoked(certificate, issuer)) continue;
    spdlog::warn("TLS: a client is refused, because the certificate of {} is revoked",
                 openssl_name_text(X509_get_subject_name(certificate)));
    X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  return 1;
}

}  // namespace leveret::server

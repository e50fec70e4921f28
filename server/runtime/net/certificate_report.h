#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace leveret::server {

// What monitoring shows about the TLS files in use. Times are seconds since 1970.
struct CertificateReport {
  struct Expiry {
    std::int64_t at_s = 0;
    std::string subject;
  };

  // Keeps the earliest expiry of each file.
  void note_expiry(const std::string& file, const Expiry& expiry) {
    Expiry& known = expiries.try_emplace(file, expiry).first->second;
    if (expiry.at_s < known.at_s) known = expiry;
  }
  void add(const CertificateReport& other) {
    for (const auto& [file, expiry] : other.expiries) note_expiry(file, expiry);
    list_expiries_s.insert(other.list_expiries_s.begin(), other.list_expiries_s.end());
    unused_lists.insert(other.unused_lists.begin(), other.unused_lists.end());
  }

  std::map<std::string, Expiry> expiries;               // by file
  std::map<std::string, std::int64_t> list_expiries_s;  // of revocation lists, by file
  std::set<std::string> unused_lists;                   // for each, why it may refuse nobody
  std::set<std::string> renewal_errors;                 // why changed files are not in use
};

}  // namespace leveret::server

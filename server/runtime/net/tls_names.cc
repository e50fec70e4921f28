#include "server/runtime/net/tls_names.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fmt/format.h>
#include <memory>
#include <openssl/x509.h>
#include <string_view>
#include <utility>
#include <vector>

namespace leveret::server {
namespace {

// RabbitMQ writes every other attribute type as its dotted number.
constexpr std::pair<int, const char*> kAttributeNames[] = {
    {NID_commonName, "CN"},
    {NID_countryName, "C"},
    {NID_domainComponent, "DC"},
    {NID_generationQualifier, "GENERATIONQUALIFIER"},
    {NID_givenName, "GIVENNAME"},
    {NID_initials, "INITIALS"},
    {NID_localityName, "L"},
    {NID_organizationName, "O"},
    {NID_organizationalUnitName, "OU"},
    {NID_pkcs9_emailAddress, "EMAILADDRESS"},
    {NID_pseudonym, "PSEUDONYM"},
    {NID_serialNumber, "SERIALNUMBER"},
    {NID_stateOrProvinceName, "ST"},
    {NID_surname, "SN"},
    {NID_title, "TITLE"},
    {NID_userId, "UID"},
};

std::string attribute_name(const ASN1_OBJECT* type) {
  const int id = OBJ_obj2nid(type);
  for (const auto& [known, name] : kAttributeNames) {
    if (known == id) return name;
  }
  // Longer than any user name, so a number that is cut off cannot match one.
  std::array<char, 512> number{};
  OBJ_obj2txt(number.data(), static_cast<int>(number.size()), type, /*no_name=*/1);
  return number.data();
}

// RFC 4514. RabbitMQ also escapes the tilde and every byte beyond ASCII.
std::string attribute_value(const ASN1_STRING* value) {
  constexpr std::string_view kSpecial = "\"+,;<>\\";
  const std::string text = utf8_of(value);
  std::string result;
  if (text.empty() && ASN1_STRING_length(value) > 0) {
    // Values that are not text must still differ from each other.
    result = "#";
    for (int i = 0; i < ASN1_STRING_length(value); ++i)
      result += fmt::format("{:02X}", ASN1_STRING_get0_data(value)[i]);
  }
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char letter = text[i];
    const auto byte = static_cast<unsigned char>(letter);
    if (byte < ' ' || byte >= '~') {
      result += fmt::format("\\{:02X}", byte);
      continue;
    }
    const bool at_edge = i == 0 || i + 1 == text.size();
    if (kSpecial.find(letter) != kSpecial.npos || (letter == ' ' && at_edge) ||
        (letter == '#' && i == 0)) {
      result += '\\';
    }
    result += letter;
  }
  return result;
}

}  // namespace

std::string rabbitmq_name_text(const X509_NAME* name) {
  // The parts are written last to first, but the attributes within one part keep their order.
  std::vector<std::string> parts;
  int last_part = -1;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    const int part = X509_NAME_ENTRY_set(entry);
    if (parts.empty() || part != last_part) {
      parts.emplace_back();
    } else {
      parts.back() += '+';
    }
    last_part = part;
    parts.back()
        .append(attribute_name(X509_NAME_ENTRY_get_object(entry)))
        .append("=")
        .append(attribute_value(X509_NAME_ENTRY_get_data(entry)));
  }
  std::string text;
  for (auto part = parts.rbegin(); part != parts.rend(); ++part)
    text.append(text.empty() ? "" : ",").append(*part);
  return text;
}

std::string openssl_name_text(const X509_NAME* name) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), BIO_free);
  X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
  char* text = nullptr;
  const long size = BIO_get_mem_data(out.get(), &text);
  return {text, text + size};
}

std::string utf8_of(const ASN1_STRING* string) {
  unsigned char* bytes = nullptr;
  const int size = std::max(ASN1_STRING_to_UTF8(&bytes, string), 0);
  std::string text(bytes, bytes + size);
  OPENSSL_free(bytes);
  return text;
}

}  // namespace leveret::server

#pragma once

#include <openssl/types.h>
#include <string>

namespace leveret::server {

// Formats a subject or issuer as RabbitMQ does, which is also how its users are named:
// "EMAILADDRESS=a@example.org,CN=M\C3\BCller,2.5.4.9=Main Street".
std::string rabbitmq_name_text(const X509_NAME* name);

// The same as OpenSSL spells it: "emailAddress=a@example.org,CN=Müller,street=Main Street".
std::string openssl_name_text(const X509_NAME* name);

// Empty if the string cannot be converted.
std::string utf8_of(const ASN1_STRING* string);

}  // namespace leveret::server

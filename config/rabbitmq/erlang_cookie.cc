#include "config/rabbitmq/erlang_cookie.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <openssl/evp.h>
#include <set>
#include <stdexcept>
#include <vector>

#include "config/cluster_settings.h"
#include "config/yaml/yaml_environment.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

// The same cookie may reach one node in quotes, and another with a line break.
std::string bare_cookie(const std::string& text) {
  constexpr const char* kAround = " \t\r\n\"'";
  const std::size_t first = text.find_first_not_of(kAround);
  return first == text.npos ? "" : text.substr(first, text.find_last_not_of(kAround) + 1 - first);
}

ErlangCookie read_cookie_file(const std::string& path) {
  ErlangCookie cookie{path, ""};
  cookie.value = bare_cookie(read_secret_file(path, "", &cookie.read_error));
  return cookie;
}

}  // namespace

ErlangCookie find_erlang_cookie(bool in_container) {
  const auto variable = [](const std::string& name) {
    const char* value = std::getenv(name.c_str());
    return std::string(value == nullptr ? "" : value);
  };
  for (const char* name : {"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "RABBITMQ_SERVER_START_ARGS",
                           "RABBITMQ_SERVER_ERL_ARGS", "ERL_FLAGS"}) {
    const std::vector<std::string> words = split_words(variable(name), " \t\r\n");
    const auto flag = std::ranges::find(words, "-setcookie");
    if (words.end() - flag > 1) return {name, bare_cookie(flag[1])};
  }
  for (const std::string name : {"RABBITMQ_ERLANG_COOKIE", "RABBITMQ_ERL_COOKIE"}) {
    if (!variable(name).empty()) return {name, bare_cookie(variable(name))};
    if (!variable(name + "_FILE").empty()) return read_cookie_file(variable(name + "_FILE"));
  }
  for (const std::string& home :
       {variable("HOME"), std::string(in_container ? "/var/lib/rabbitmq" : "")}) {
    const std::string path = home + "/.erlang.cookie";
    std::error_code ignored;
    if (!home.empty() && std::filesystem::exists(path, ignored)) return read_cookie_file(path);
  }
  return {};
}

std::string ErlangCookie::problem() const {
  constexpr std::size_t kDifferentMin = 5;
  // Many Compose files have copied these from published examples.
  constexpr std::array kPublished{"SWQOKODSQALRPCLNMEQG", "secret cookie here"};
  const std::string advice =
      ". Give all nodes the same random cookie, such as `openssl rand -hex 32` prints";
  if (source.empty())
    return "there is no Erlang cookie" + advice + ", in RABBITMQ_ERLANG_COOKIE or ~/.erlang.cookie";
  const std::string subject = "the Erlang cookie in " + source;
  if (!read_error.empty()) return subject + " cannot be used: " + read_error + advice;
  if (value.size() < kSecretBytesMin)
    return subject + " has fewer than " + std::to_string(kSecretBytesMin) + " characters" + advice;
  if (std::set(value.begin(), value.end()).size() < kDifferentMin || has_word(kPublished, value))
    return subject + " is easy to guess" + advice;
  return "";
}

std::string ErlangCookie::derive_secret(const std::string& cluster_name) const {
  constexpr int kRounds = 100'000;
  const std::string salt = "leveret cluster " + cluster_name;
  std::string key(32, '\0');
  if (PKCS5_PBKDF2_HMAC(value.data(), static_cast<int>(value.size()),
                        reinterpret_cast<const unsigned char*>(salt.data()),
                        static_cast<int>(salt.size()), kRounds, EVP_sha256(),
                        static_cast<int>(key.size()),
                        reinterpret_cast<unsigned char*>(key.data())) != 1)
    throw std::runtime_error("OpenSSL cannot derive a secret from the Erlang cookie");
  return encode_hex(key);
}

}  // namespace leveret::config

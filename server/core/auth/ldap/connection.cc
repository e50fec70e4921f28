#include "server/core/auth/ldap/connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fmt/format.h>
#include <mutex>

#include "protocol/base/assert.h"
#include "server/core/auth/ldap/library.h"

namespace leveret::server {
namespace {

constexpr std::size_t kLdapAnswerBytesMax = std::size_t{16} << 20;

std::vector<std::string> values_in(LDAP* session, LDAPMessage* entry,
                                   const std::string& attribute) {
  const LdapLibrary& library = ldap_library();
  std::vector<std::string> texts;
  berval** values =
      attribute.empty() ? nullptr : library.get_values(session, entry, attribute.c_str());
  for (berval** at = values; at != nullptr && *at != nullptr; ++at)
    texts.emplace_back((*at)->bv_val, (*at)->bv_len);
  library.free_values(values);
  return texts;
}

// Copies a text that the library has allocated, and frees it.
std::string take_ldap_text(char* text) {
  std::string copy = text != nullptr ? text : "";
  ldap_library().free_memory(text);
  return copy;
}

}  // namespace

// The functions through which the library reads and writes. No exception may leave them.
struct LdapConnection::Io {
  static LdapConnection& owner_of(Sockbuf_IO_Desc* layer) {
    return *static_cast<LdapConnection*>(layer->sbiod_pvt);
  }

  static int set_up(Sockbuf_IO_Desc* layer, void* owner) {
    layer->sbiod_pvt = owner;
    return 0;
  }

  // The library then calls read() instead of polling the socket, and read() waits.
  static int control(Sockbuf_IO_Desc* /*layer*/, int option, void* /*argument*/) {
    return option == LBER_SB_OPT_DATA_READY ? 1 : 0;
  }

  static ber_slen_t write(Sockbuf_IO_Desc* layer, void* bytes, ber_len_t size) {
    owner_of(layer).stream_->output().append(bytes, size);
    return static_cast<ber_slen_t>(size);
  }

  static ber_slen_t read(Sockbuf_IO_Desc* layer, void* into, ber_len_t room) {
    LdapConnection& owner = owner_of(layer);
    Buffer& input = owner.stream_->input();
    try {
      if (input.empty()) owner.stream_->receive(owner.deadline_);
      if (input.empty()) throw std::runtime_error("the server has closed the connection");
      const std::size_t size = std::min<std::size_t>(room, input.size());
      owner.received_bytes_ += size;
      if (owner.received_bytes_ > kLdapAnswerBytesMax)
        throw std::runtime_error("the answer is larger than 16 MiB");
      std::memcpy(into, input.data(), size);
      input.consume(size);
      return static_cast<ber_slen_t>(size);
    } catch (const std::exception& error) {
      owner.failure_.emplace(error.what(), dynamic_cast<const TimedOut*>(&error) != nullptr);
      errno = ECONNRESET;
      return -1;
    }
  }

  static inline Sockbuf_IO functions{set_up, nullptr, control, read, write, nullptr};
};

void LdapConnection::Close::operator()(ldap* session) const {
  ldap_library().unbind(session, nullptr, nullptr);
}

LdapConnection::LdapConnection(const config::LdapServer& server,
                               const std::shared_ptr<const TlsContext>& tls,
                               const std::string& server_name, WaitTimeout timeout) try {
  stream_.emplace(server.host, server.port, server.is_ldaps ? tls : nullptr, timeout, server_name);
  open_session();
  if (!tls || server.is_ldaps) return;
  begin_request();
  const int code = ldap_library().extended_operation(session_.get(), LDAP_EXOP_START_TLS, nullptr,
                                                     nullptr, nullptr, nullptr, nullptr);
  require_answer(code);
  if (code != LDAP_SUCCESS) throw LdapUnavailable("it refuses StartTLS: " + describe(code));
  stream_->start_tls(tls, server_name.empty() ? server.host : server_name);
} catch (const std::runtime_error& error) {
  throw LdapUnavailable(error.what());
}

LdapConnection::~LdapConnection() {
  session_.reset();
  if (!failure_) stream_->flush();
}

void LdapConnection::open_session() {
  const LdapLibrary& library = ldap_library();
  // The first call sets up the library's global state, without a lock of its own.
  static std::once_flag first_call;
  std::call_once(first_call, [&library] {
    int ignored = 0;
    library.get_option(nullptr, LDAP_OPT_PROTOCOL_VERSION, &ignored);
  });
  LDAP* session = nullptr;
  require_answer(library.init_fd(stream_->socket().descriptor(), LDAP_PROTO_EXT, "ldap://localhost",
                                 &session));
  session_.reset(session);
  const int version = LDAP_VERSION3;
  const int never = LDAP_DEREF_NEVER;
  Sockbuf* buffer = nullptr;
  ber_len_t bytes_max = kLdapAnswerBytesMax;
  if (library.set_option(session, LDAP_OPT_PROTOCOL_VERSION, &version) != LDAP_OPT_SUCCESS ||
      library.set_option(session, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) != LDAP_OPT_SUCCESS ||
      library.set_option(session, LDAP_OPT_DEREF, &never) != LDAP_OPT_SUCCESS ||
      library.get_option(session, LDAP_OPT_SOCKBUF, static_cast<void*>(&buffer)) !=
          LDAP_OPT_SUCCESS ||
      library.add_io(buffer, &Io::functions, LBER_SBIOD_LEVEL_PROVIDER, this) != 0)
    throw LdapUnavailable("OpenLDAP's library refuses an option");
  library.control_io(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &bytes_max);
}

void LdapConnection::begin_request() {
  deadline_ = stream_->deadline();
  received_bytes_ = 0;
}

std::string LdapConnection::describe(int code) const {
  constexpr std::size_t kDetailMax = 200;
  const LdapLibrary& library = ldap_library();
  char* message = nullptr;
  if (session_)
    library.get_option(session_.get(), LDAP_OPT_DIAGNOSTIC_MESSAGE, static_cast<void*>(&message));
  const std::string detail = take_ldap_text(message).substr(0, kDetailMax);
  return library.error_text(code) + (detail.empty() ? "" : " (" + detail + ")");
}

void LdapConnection::require_answer(int code) const {
  constexpr std::array kServerProblems{LDAP_TIMELIMIT_EXCEEDED,
                                       LDAP_STRONG_AUTH_REQUIRED,
                                       LDAP_CONFIDENTIALITY_REQUIRED,
                                       LDAP_BUSY,
                                       LDAP_UNAVAILABLE,
                                       LDAP_OTHER};
  if (failure_) throw LdapUnavailable(*failure_);
  if ((code < 0 && code != LDAP_FILTER_ERROR) || std::ranges::count(kServerProblems, code) > 0)
    throw LdapUnavailable(describe(code));
}

int LdapConnection::bind(const std::string& name, const std::string& password) {
  account_.reset();
  begin_request();
  std::string secret = password;
  berval credentials{secret.size(), secret.data()};
  const int code = ldap_library().bind(session_.get(), name.c_str(), LDAP_SASL_SIMPLE, &credentials,
                                       nullptr, nullptr, nullptr);
  require_answer(code);
  return code;
}

std::string LdapConnection::bind_user(const std::string& name, const std::string& password) {
  // A server may take either for an anonymous login, and accept it.
  LEVERET_ASSERT(!password.empty());
  if (name.empty()) return "the name is empty";
  const int code = bind(name, password);
  return code == LDAP_SUCCESS ? "" : describe(code);
}

void LdapConnection::bind_account(const config::LdapAccount& account) {
  if (account_ == account) return;
  if (const int code = bind(account.dn, account.password); code != LDAP_SUCCESS) {
    throw LdapUnavailable(fmt::format("it refuses the broker's account '{}': {}",
                                      account.dn.empty() ? "anonymous" : account.dn,
                                      describe(code)));
  }
  account_ = account;
}

LdapEntries LdapConnection::search(const LdapSearch& request) {
  constexpr std::array kScopes{LDAP_SCOPE_BASE, LDAP_SCOPE_ONELEVEL, LDAP_SCOPE_SUBTREE};
  const LdapLibrary& library = ldap_library();
  // The library would stop reading the name there, and search another entry.
  if (request.base.find('\0') != std::string::npos) return {{}, true, "the DN has a zero byte"};
  std::string attribute = request.attribute.empty() ? LDAP_NO_ATTRS : request.attribute;
  std::array<char*, 2> attributes{attribute.data(), nullptr};
  LDAPMessage* messages = nullptr;
  begin_request();
  const int code = library.search(session_.get(), request.base.c_str(),
                                  kScopes.at(static_cast<std::size_t>(request.scope)),
                                  request.filter.c_str(), attributes.data(), 0, nullptr, nullptr,
                                  nullptr, request.entries_max, &messages);
  const std::unique_ptr<LDAPMessage, decltype(library.free_message)> owner(messages,
                                                                           library.free_message);
  require_answer(code);
  // In the answer to a bind, these codes can mean that the account is locked.
  if (code == LDAP_OPERATIONS_ERROR || code == LDAP_ADMINLIMIT_EXCEEDED ||
      code == LDAP_UNWILLING_TO_PERFORM)
    throw LdapUnavailable("it refuses a search: " + describe(code));
  LdapEntries result;
  result.has_base = code != LDAP_NO_SUCH_OBJECT;
  if (code != LDAP_SUCCESS && result.has_base) result.error = describe(code);
  for (LDAPMessage* entry = messages == nullptr ? nullptr
                                                : library.first_entry(session_.get(), messages);
       entry != nullptr; entry = library.next_entry(session_.get(), entry)) {
    result.entries.push_back({take_ldap_text(library.get_dn(session_.get(), entry)),
                              values_in(session_.get(), entry, request.attribute)});
  }
  // A referral beside entries names other domains of a forest, whose users are not wanted.
  if (code == LDAP_REFERRAL && !result.entries.empty()) result.error.clear();
  return result;
}

}  // namespace leveret::server

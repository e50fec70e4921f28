#include "server/core/auth/ldap/library.h"

#include "server/runtime/process/shared_library.h"

namespace leveret::server {
namespace {

LdapLibrary load_ldap() {
  const SharedLibrary library({"libldap.so.2", "libldap-2.5.so.0"},
                              "cannot use OpenLDAP's client library, which auth.ldap needs",
                              "Install version 2.5 or 2.6 (the package libldap-2.5-0 on Debian 12, "
                              "libldap2 on Debian 13).");
  LdapLibrary ldap{};
  library.find("ldap_init_fd", &ldap.init_fd);
  library.find("ldap_unbind_ext", &ldap.unbind);
  library.find("ldap_get_option", &ldap.get_option);
  library.find("ldap_set_option", &ldap.set_option);
  library.find("ldap_extended_operation_s", &ldap.extended_operation);
  library.find("ldap_sasl_bind_s", &ldap.bind);
  library.find("ldap_search_ext_s", &ldap.search);
  library.find("ldap_first_entry", &ldap.first_entry);
  library.find("ldap_next_entry", &ldap.next_entry);
  library.find("ldap_get_dn", &ldap.get_dn);
  library.find("ldap_get_values_len", &ldap.get_values);
  library.find("ldap_value_free_len", &ldap.free_values);
  library.find("ldap_msgfree", &ldap.free_message);
  library.find("ldap_memfree", &ldap.free_memory);
  library.find("ldap_err2string", &ldap.error_text);
  library.find("ber_sockbuf_add_io", &ldap.add_io);
  library.find("ber_sockbuf_ctrl", &ldap.control_io);
  return ldap;
}

}  // namespace

const LdapLibrary& ldap_library() {
  static const LdapLibrary kLoaded = load_ldap();
  return kLoaded;
}

}  // namespace leveret::server

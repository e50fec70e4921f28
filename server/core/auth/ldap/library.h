#pragma once

#include <lber.h>
#include <ldap.h>
#include <openldap.h>

namespace leveret::server {

// The functions of OpenLDAP's client library that the broker calls. The library is loaded at run
// time, because it brings a dozen other libraries, and most brokers never need it.
struct LdapLibrary {
  decltype(&::ldap_init_fd) init_fd;
  decltype(&::ldap_unbind_ext) unbind;
  decltype(&::ldap_get_option) get_option;
  decltype(&::ldap_set_option) set_option;
  decltype(&::ldap_extended_operation_s) extended_operation;
  decltype(&::ldap_sasl_bind_s) bind;
  decltype(&::ldap_search_ext_s) search;
  decltype(&::ldap_first_entry) first_entry;
  decltype(&::ldap_next_entry) next_entry;
  decltype(&::ldap_get_dn) get_dn;
  decltype(&::ldap_get_values_len) get_values;
  decltype(&::ldap_value_free_len) free_values;
  decltype(&::ldap_msgfree) free_message;
  decltype(&::ldap_memfree) free_memory;
  decltype(&::ldap_err2string) error_text;
  decltype(&::ber_sockbuf_add_io) add_io;
  decltype(&::ber_sockbuf_ctrl) control_io;
};

// Loads the library once, for the life of the process. Any thread. Throws std::runtime_error if it
// is missing or unsuitable; the next call then tries again.
const LdapLibrary& ldap_library();

}  // namespace leveret::server

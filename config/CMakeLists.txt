# Permissions and rules are evaluated for messages.
leveret_library(model model rule rule/index)
target_link_libraries(leveret_model PUBLIC leveret_config PRIVATE OpenSSL::Crypto PkgConfig::PCRE2 leveret_re2)

# RE2 brings compiler options that the precompiled headers do not have.
add_library(leveret_re2 STATIC rule/linear_regex.cc)
# Debian's shared library does not export the hooks with which a slow search is stopped.
find_library(RE2_WITH_HOOKS NAMES libre2.a re2 HINTS ${RE2_LIBRARY_DIRS} NAMES_PER_DIR REQUIRED)
list(FILTER RE2_LINK_LIBRARIES EXCLUDE REGEX "/libre2[.]")
set_target_properties(PkgConfig::RE2 PROPERTIES INTERFACE_LINK_LIBRARIES "${RE2_WITH_HOOKS};${RE2_LINK_LIBRARIES}")
target_link_libraries(leveret_re2 PRIVATE leveret_flags PkgConfig::RE2)

leveret_library(config COLD . ldap metadata rabbitmq yaml)
target_link_libraries(leveret_config PUBLIC leveret_model leveret_protocol Threads::Threads
                                     PRIVATE yaml-cpp OpenSSL::Crypto SQLite::SQLite3 Boost::headers ZLIB::ZLIB)

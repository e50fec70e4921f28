#pragma once

#include <curl/curl.h>

namespace leveret::server {

// The functions of libcurl that the broker calls. The library is loaded at run time, because it
// brings some thirty other libraries and 4 MiB of resident memory, and most brokers never need it.
struct CurlLibrary {
  decltype(&::curl_easy_init) easy_init;
  decltype(&::curl_easy_cleanup) easy_cleanup;
  decltype(&::curl_easy_reset) easy_reset;
  decltype(&::curl_easy_setopt) easy_setopt;
  decltype(&::curl_easy_perform) easy_perform;
  decltype(&::curl_easy_getinfo) easy_getinfo;
  decltype(&::curl_easy_strerror) easy_strerror;
  decltype(&::curl_slist_append) slist_append;
  decltype(&::curl_slist_free_all) slist_free_all;
};

// Loads and initializes libcurl once, for the life of the process. Any thread. Throws
// std::runtime_error if the library is missing or unsuitable; the next call then tries again.
const CurlLibrary& curl_library();

}  // namespace leveret::server

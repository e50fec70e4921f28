#include "config/yaml/plain_errors.h"

#include <cstddef>
#include <string_view>

namespace leveret::config {
namespace {

// Replaces the text from `first` up to and including `last`.
struct PlainWording {
  std::string_view first;
  std::string_view last;
  std::string_view plain;
};

constexpr PlainWording kPlainWordings[] = {
    {"[{<<", "] are not recognised policy settings", "is not a key of this kind of policy"},
    {"{value_negative,", "}", "the value is negative"},
    {"{value_zero,", "}", "the value is 0"},
    {"{value_too_large,", "}", "the value is more than ten years"},
    {"{max_value_exceeded,", "}", "the value is more than 255"},
    {"{unacceptable_type,", "}", "the value has the wrong type"},
    {"\"expected integer, got ", "\"", "the value is not an integer"},
    {": invalid_overflow", "",
     ": the choices are drop-head, reject-publish and reject-publish-dlx"},
    {": invalid_dlx_strategy", "", ": the choices are at-most-once and at-least-once"},
    {": invalid_queue_locator_arg", "",
     ": the choices are client-local, balanced, random and least-leaders"},
    {": invalid_max_age", "", ": write a number and one of the units Y, M, D, h, m and s"},
    {": invalid_interval", "", ": write a number and one of the units Y, M, D, h, m and s"},
    {": routing_key_but_no_dlx_defined", "", ": it needs x-dead-letter-exchange"},
    {": routing_key_too_long", "", ": the key has more than 255 bytes"},
    {"type rabbit_classic_queue", "", "type classic"},
    {"type rabbit_quorum_queue", "", "type quorum"},
    {"type rabbit_stream_queue", "", "type stream"},
    {": #{", " is not a valid", ": a mapping is not a valid"},
    {"<<>>", "", "''"},
    {"<<\"", "", "'"},
    {"\">>", "", "'"},
    {"<<", ">>", "this text"},
};

}  // namespace

std::string without_erlang_terms(std::string error) {
  for (const PlainWording& wording : kPlainWordings) {
    std::string result;
    std::size_t done = 0;
    for (std::size_t at = 0; (at = error.find(wording.first, done)) != error.npos;) {
      const std::size_t last = error.find(wording.last, at + wording.first.size());
      if (last == error.npos) break;
      result.append(error, done, at - done).append(wording.plain);
      done = last + wording.last.size();
    }
    error.replace(0, done, result);
  }
  return error;
}

}  // namespace leveret::config

#include "config/model/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <array>
#include <cctype>
#include <cstddef>
#include <cstdint>
#include <pcre2.h>

namespace leveret::config {

namespace {

// Subjects are names and routing keys of at most 255 bytes. 100,000 backtracks are far more than an
// honest pattern needs on so short a text and end within a few milliseconds.
constexpr std::uint32_t kMatchLimit = 100000;
constexpr std::uint32_t kDepthLimit = 10000;
// Bounds what the depth limit may cost: 10,000 frames of a simple pattern take 1.5 MiB.
constexpr std::uint32_t kHeapLimitKib = 4096;
constexpr std::size_t kPatternBytesMax = 65536;

// Read only after construction, so that all threads may share it.
const pcre2_match_context* match_limits() {
  static const pcre2_match_context* const kContext = [] {
    pcre2_match_context* context = pcre2_match_context_create(nullptr);
    pcre2_set_match_limit(context, kMatchLimit);
    pcre2_set_depth_limit(context, kDepthLimit);
    pcre2_set_heap_limit(context, kHeapLimitKib);
    return context;
  }();
  return kContext;
}

struct FreeMatchData {
  void operator()(pcre2_match_data* data) const { pcre2_match_data_free(data); }
};

// Match data is scratch space that two threads must not share. Keeping one a thread spares every
// permission check an allocation.
pcre2_match_data* thread_match_data() {
  thread_local const std::unique_ptr<pcre2_match_data, FreeMatchData> kData(
      pcre2_match_data_create(1, nullptr));
  return kData.get();
}

// Erlang's `re`, which users of RabbitMQ write for, is an older PCRE. What it takes and PCRE2 does
// not is compiled to mean the same.
class ErlangCompiler {
 public:
  explicit ErlangCompiler(const std::string& pattern)
      : pattern_(pattern), context_(pcre2_compile_context_create(nullptr)) {
    pcre2_set_compile_extra_options(context_.get(), options_);
    constexpr std::string_view kOldUtf = "(*UTF8)";
    constexpr std::string_view kUtf = "(*UTF)";
    if (!pattern_.starts_with(kOldUtf)) return;
    pattern_.replace(0, kOldUtf.size(), kUtf);
    --added_;
  }

  // Null, and the error with its place in the pattern as it was given.
  pcre2_code* compile(int* error, std::size_t* offset) {
    while (true) {
      pcre2_code* compiled =
          pcre2_compile(reinterpret_cast<PCRE2_SPTR>(pattern_.data()), pattern_.size(),
                        PCRE2_UTF | PCRE2_MATCH_INVALID_UTF | PCRE2_NEVER_BACKSLASH_C, error,
                        offset, context_.get());
      if (compiled != nullptr) return compiled;
      if (mend(*error, *offset)) continue;
      *offset = static_cast<std::size_t>(static_cast<std::ptrdiff_t>(*offset) - added_);
      return nullptr;
    }
  }

 private:
  struct FreeContext {
    void operator()(pcre2_compile_context* context) const { pcre2_compile_context_free(context); }
  };

  // Whether another attempt is worth it.
  bool mend(int error, std::size_t offset) {
    // Each costs an attempt; nobody has so many.
    constexpr std::ptrdiff_t kHyphensMax = 100;
    // [\w-.]: a hyphen behind a class of characters is just that.
    // PCRE2 reports the offset of the hyphen, and since version 10.45 the one behind it.
    if (error == PCRE2_ERROR_CLASS_INVALID_RANGE && offset > 0 && pattern_[offset - 1] == '-')
      --offset;
    if (error == PCRE2_ERROR_CLASS_INVALID_RANGE && offset < pattern_.size() &&
        pattern_[offset] == '-' && added_ < kHyphensMax) {
      pattern_.insert(offset, 1, '\\');
      ++added_;
      return true;
    }
    // \j is j.
    if (error == PCRE2_ERROR_UNKNOWN_ESCAPE &&
        (options_ & PCRE2_EXTRA_BAD_ESCAPE_IS_LITERAL) == 0) {
      options_ |= PCRE2_EXTRA_BAD_ESCAPE_IS_LITERAL;
      pcre2_set_compile_extra_options(context_.get(), options_);
      return true;
    }
    return false;
  }

  std::string pattern_;
  std::unique_ptr<pcre2_compile_context, FreeContext> context_;
  std::uint32_t options_ = PCRE2_EXTRA_ALLOW_LOOKAROUND_BSK;
  std::ptrdiff_t added_ = 0;  // characters more than were given
};

std::string message_of(int code, std::size_t offset) {
  std::array<PCRE2_UCHAR, 256> text{};
  pcre2_get_error_message(code, text.data(), text.size());
  return std::string(reinterpret_cast<const char*>(text.data())) + " at offset " +
         std::to_string(offset);
}

}  // namespace

struct Pattern::Code {
  enum class Kind : std::uint8_t { kEmptyOnly, kEverything, kCompiled };

  explicit Code(Kind k, pcre2_code* c = nullptr) : kind(k), compiled(c) {}
  Code(const Code&) = delete;
  Code& operator=(const Code&) = delete;
  ~Code() { pcre2_code_free(compiled); }

  const Kind kind;
  pcre2_code* const compiled;
};

Pattern::Pattern() = default;
Pattern::~Pattern() = default;
Pattern::Pattern(const Pattern&) = default;
Pattern& Pattern::operator=(const Pattern&) = default;

std::optional<Pattern> Pattern::compile(const std::string& pattern, std::string* error) {
  Pattern result;
  if (pattern.empty()) {
    result.code_ = std::make_shared<const Code>(Code::Kind::kEmptyOnly);
    return result;
  }
  // What nearly every user may do; worth not asking PCRE on each publish.
  if (pattern == ".*") {
    result.code_ = std::make_shared<const Code>(Code::Kind::kEverything);
    return result;
  }
  if (pattern.size() > kPatternBytesMax) {
    *error = "pattern is longer than " + std::to_string(kPatternBytesMax) + " bytes";
    return std::nullopt;
  }
  int code = 0;
  std::size_t offset = 0;
  pcre2_code* compiled = ErlangCompiler(pattern).compile(&code, &offset);
  if (compiled == nullptr) {
    *error = message_of(code, offset);
    return std::nullopt;
  }
  // Where the machine has no JIT, or it may not map executable memory, matching is only slower.
  pcre2_jit_compile(compiled, PCRE2_JIT_COMPLETE);
  result.code_ = std::make_shared<const Code>(Code::Kind::kCompiled, compiled);
  return result;
}

std::string Pattern::quote(std::string_view text) {
  std::string result;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80 && std::isalnum(byte) == 0) result += '\\';
    result += c;
  }
  return result;
}

std::optional<bool> Pattern::try_match(std::string_view subject) const {
  if (!code_) return false;
  if (code_->kind == Code::Kind::kEmptyOnly) return subject.empty();
  if (code_->kind == Code::Kind::kEverything) return true;
  const auto run = [&](std::uint32_t options) {
    return pcre2_match(code_->compiled, reinterpret_cast<PCRE2_SPTR>(subject.data()),
                       subject.size(), 0, options, thread_match_data(),
                       const_cast<pcre2_match_context*>(match_limits()));
  };
  int result = run(0);
  // JIT code has a fixed stack of 32 KiB; the interpreter has the limits above.
  if (result == PCRE2_ERROR_JIT_STACKLIMIT) result = run(PCRE2_NO_JIT);
  if (result < 0 && result != PCRE2_ERROR_NOMATCH) return std::nullopt;
  return result >= 0;
}

}  // namespace leveret::config

#include "config/rule/linear_regex.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <re2/re2.h>
#include <re2/set.h>
#include <utility>

namespace leveret::config::rule {
namespace {

// The memory is for the instructions, and for the states that searches cache as they need them.
RE2::Options options_with_memory(std::int64_t bytes_max) {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(bytes_max);
  options.set_never_capture(true);
  return options;
}

// Unlike a plain RE2, a set never falls back to the NFA, which cannot be interrupted. But it cannot
// skip text either. Returns null if the pattern leaves too little memory for states.
std::unique_ptr<const RE2::Set> compile_as_set(const std::string& pattern) {
  auto set = std::make_unique<RE2::Set>(options_with_memory(3 << 20), RE2::UNANCHORED);
  if (set->Add(pattern, nullptr) < 0 || !set->Compile()) return nullptr;
  return set;
}

std::uint64_t read_clock_ns(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(now.tv_nsec);
}

// Charges the CPU time of the search in one text, and interrupts it when the budget is exceeded.
//
// RE2 reports no steps and has no way to cancel. But it calls a hook when its cache of states is
// full, and another before it falls back to the NFA. In both places its data is consistent and its
// locks are scoped, so an exception can leave the search.
class SearchMeter {
 public:
  SearchMeter(std::size_t text_bytes, WorkBudget& budget)
      : budget_(budget), pass_ns_(text_bytes * kPassNsPerByte), pass_work_(text_bytes * 3 / 4) {}

  static void install_hooks() {
    re2::hooks::SetDFAStateCacheResetHook([](const re2::hooks::DFAStateCacheReset&) {
      ++full_caches_;
      if (running_ != nullptr && !running_->charge(kMessageWorkMax)) throw Interruption();
    });
    re2::hooks::SetDFASearchFailureHook([](const re2::hooks::DFASearchFailure&) {
      if (running_ != nullptr) throw Interruption();
    });
  }
  // How often this thread has filled a cache, also without a meter.
  static std::uint64_t full_caches() { return full_caches_; }

  // Returns nothing if the search was interrupted.
  template <typename Search>
  std::optional<bool> run(const Search& search) {
    std::optional<bool> found;
    try {
      const Running running(this);
      found = search();
    } catch (const Interruption&) {
    }
    charge(kLastChargeMax);
    return found;
  }

 private:
  // A pass with cached states takes about 2 ns for each byte. Up to this time it has a fixed price,
  // so that a slower machine accepts as many ordinary patterns.
  static constexpr std::uint64_t kPassNsPerByte = 5;
  // A search that ends before its cache is full must not refuse a message by itself. Its time may
  // include a pause of the virtual machine, or states that later messages share.
  static constexpr std::uint64_t kLastChargeMax = kMessageWorkMax / 2;

  struct Interruption {};
  struct Running {
    explicit Running(SearchMeter* meter) { running_ = meter; }
    ~Running() { running_ = nullptr; }
  };

  bool charge(std::uint64_t work_max) {
    const std::uint64_t now_ns = read_clock_ns(CLOCK_THREAD_CPUTIME_ID);
    const std::uint64_t used_ns = now_ns - std::exchange(read_at_ns_, now_ns);
    const std::uint64_t covered_ns = std::min(used_ns, pass_ns_);
    const std::uint64_t price = std::min(covered_ns, pass_work_);
    pass_ns_ -= covered_ns;
    pass_work_ -= price;
    return budget_.spend(price + std::min(used_ns - covered_ns, work_max));
  }

  static inline thread_local SearchMeter* running_ = nullptr;
  static inline thread_local std::uint64_t full_caches_ = 0;

  WorkBudget& budget_;
  // What is left of the time and of the price of one pass.
  std::uint64_t pass_ns_;
  std::uint64_t pass_work_;
  std::uint64_t read_at_ns_ = read_clock_ns(CLOCK_THREAD_CPUTIME_ID);
};

}  // namespace

// It has one of the two forms.
struct LinearRegex::Program {
  bool finds(std::string_view text) const {
    return set ? set->Match({text.data(), text.size()}, nullptr)
               : RE2::PartialMatch({text.data(), text.size()}, *plain);
  }

  std::unique_ptr<const RE2> plain;
  std::unique_ptr<const RE2::Set> set;
};

LinearRegex::LinearRegex(const std::string& pattern) : program_(std::make_unique<Program>()) {
  // With more instructions, a plain RE2 has too little memory left for its states.
  constexpr std::uint64_t kPlainSizeMax = 1000;
  SearchMeter::install_hooks();
  RE2::Options options = options_with_memory(1 << 20);
  auto plain = std::make_unique<const RE2>(pattern, options);
  error_ = plain->error();
  if (!plain->ok()) return;
  steps_per_byte_ = size_ = static_cast<std::uint64_t>(plain->ProgramSize());
  if (size_ > kPlainSizeMax) program_->set = compile_as_set(pattern);
  if (!program_->set) program_->plain = std::move(plain);
  // A Unicode class takes a thousand instructions, of which one byte meets about one in 32. The
  // program for Latin-1 has the size of the rest.
  options.set_encoding(RE2::Options::EncodingLatin1);
  const RE2 narrow(pattern, options);
  if (narrow.ok())
    steps_per_byte_ =
        std::min(size_, static_cast<std::uint64_t>(narrow.ProgramSize()) + size_ / 32);
}

LinearRegex::~LinearRegex() = default;

bool LinearRegex::occurs_in(std::string_view text, WorkBudget& budget) const {
  constexpr std::uint64_t kCallWork = 64;
  constexpr std::uint64_t kUntimedStepsMax = 500;
  constexpr std::uint64_t kShortStepsMax = 250'000;
  constexpr std::uint64_t kUncachedStepWork = 16;
  if (!budget.spend(kCallWork)) return false;
  const std::uint64_t steps_max = text.size() * steps_per_byte_;
  if (steps_max <= kUntimedStepsMax) return budget.spend(steps_max) && program_->finds(text);
  if (steps_max > kShortStepsMax) return search_with_meter(text, budget);
  // The system call for the CPU time would cost more than the search. This clock also runs while
  // the thread waits, so the steps limit the charge.
  const std::uint64_t start_ns = read_clock_ns(CLOCK_MONOTONIC);
  const std::uint64_t full_caches = SearchMeter::full_caches();
  const bool found = program_->finds(text);
  if (SearchMeter::full_caches() != full_caches) has_filled_cache_ = true;
  const std::uint64_t work_max = steps_max * (has_filled_cache_ ? kUncachedStepWork : 1);
  return budget.spend(std::min(read_clock_ns(CLOCK_MONOTONIC) - start_ns, work_max)) && found;
}

bool LinearRegex::search_with_meter(std::string_view text, WorkBudget& budget) const {
  SearchMeter meter(text.size(), budget);
  std::optional<bool> found = meter.run([&] { return program_->finds(text); });
  if (!found && program_->plain && !budget.exceeded()) {
    // This text needs many states. They are freed afterwards, so the binding stays small.
    const Program larger{nullptr, compile_as_set(program_->plain->pattern())};
    if (larger.set) found = meter.run([&] { return larger.finds(text); });
  }
  if (budget.exceeded()) return false;
  // If no cache can hold the states, only the NFA is left, and its worst case is charged first.
  return found ? *found : budget.spend(text.size() * steps_per_byte_) && program_->finds(text);
}

}  // namespace leveret::config::rule

#include "server/runtime/process/memory_plan.h"

#include <algorithm>

namespace leveret::server {
namespace {

constexpr std::uint64_t kMebibyte = 1024 * 1024;

// Parts of the watermark. The rest is for the program itself, output that waits in buffers, and
// what the allocator cannot give back.
constexpr std::uint64_t kPagingPart = 3;
constexpr std::uint64_t kPagingPartMost = 2;  // of a budget that is configured
// At a restart an entry of a fan-out takes about six times the memory that it takes in the journal.
constexpr std::uint64_t kJournalPart = 6;
constexpr std::uint64_t kGatherPart = 8;
constexpr std::uint64_t kReadPart = 8;
constexpr std::uint64_t kOutputPart = 4;
// Of all the memory: a large message is in it once while it comes, and once more while its room
// grows.
constexpr std::uint64_t kMessagePart = 4;

// What the program and its loops take without messages.
constexpr std::uint64_t kProcessBytes = 32 * kMebibyte;

// For a watermark that is there to block everybody.
constexpr std::uint64_t kPagingLeast = kMebibyte;
constexpr std::uint64_t kDeliveryLeast = 16 * kMebibyte;
constexpr std::uint64_t kOutputLeast = 8 * kMebibyte;
constexpr std::uint64_t kJournalLeast = 8 * kMebibyte;

// More does not make deep queues faster.
constexpr std::uint64_t kPagingDefaultMost = 128 * kMebibyte;
// Each such amount becomes a segment file and costs two syncs.
constexpr std::uint64_t kUnconsumedBacklog = 8 * kMebibyte;
// Pages in memory that the budget has room for, at least.
constexpr std::uint64_t kPagesInBudget = 64;
constexpr std::uint64_t kKeepPart = 4;  // of a page

}  // namespace

MemoryPlan plan_memory(const config::Limits& limits, std::uint64_t available) {
  MemoryPlan plan;
  plan.watermark = limits.memory_watermark_bytes.value_or(
      static_cast<std::uint64_t>(limits.memory_watermark * static_cast<double>(available)));
  plan.paging_budget = std::min(plan.watermark / kPagingPart, kPagingDefaultMost);
  if (limits.paging_budget_bytes) {
    // With more the watermark would come first, and nothing would ever bring memory down again.
    plan.paging_budget = std::min(*limits.paging_budget_bytes, plan.watermark / kPagingPartMost);
  } else {
    plan.unconsumed_backlog = kUnconsumedBacklog;
    plan.unacked_grace = plan.watermark / kPagingPart;
  }
  plan.paging_budget = std::max(plan.paging_budget, kPagingLeast);
  plan.delivery_budget =
      std::max({plan.paging_budget * 3 / 2, plan.watermark / kPagingPartMost, kDeliveryLeast});
  plan.step = std::max(plan.watermark / kReadPart, kOutputLeast);
  plan.entries =
      std::max((plan.watermark - std::min(plan.watermark, kProcessBytes)) / 8 * 5, plan.step);
  plan.moves = std::min(plan.step / 2, plan.moves);
  plan.urgent_moves = std::min(plan.step, plan.urgent_moves);
  const queue::PageSizes most;
  plan.pages.page_bytes =
      std::clamp<std::uint64_t>(plan.paging_budget / kPagesInBudget, 64 * 1024, most.page_bytes);
  plan.pages.keep_bytes = plan.pages.page_bytes / kKeepPart;
  plan.journal = std::max(plan.watermark / kJournalPart, kJournalLeast);
  plan.message = std::min(limits.max_message_size, available / kMessagePart);
  plan.gathers = limits.gather_memory_bytes.value_or(
      std::clamp(plan.watermark / kGatherPart, kMebibyte, 128 * kMebibyte));
  plan.histories = plan.delivery_budget / 2;
  plan.unread_output = std::max(plan.watermark / kOutputPart, kOutputLeast);
  plan.unread_replies = plan.unread_output / 2;
  return plan;
}

}  // namespace leveret::server

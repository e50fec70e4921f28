#include "server/runtime/process/memory_plan.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace leveret::server::memory_plan_test {
namespace {

constexpr std::uint64_t kMebibyte = 1024 * 1024;

TEST(MemoryPlan, ALargeMachineHasTheDocumentedDefaults) {
  const MemoryPlan plan = plan_memory({}, 16384 * kMebibyte);
  EXPECT_EQ(plan.watermark, 16384 * kMebibyte * 6 / 10);
  EXPECT_EQ(plan.paging_budget, 128 * kMebibyte);
  EXPECT_EQ(plan.pages.page_bytes, queue::PageSizes().page_bytes);
  EXPECT_EQ(plan.pages.keep_bytes, queue::PageSizes().keep_bytes);
  EXPECT_GE(plan.journal, 256 * kMebibyte);
  EXPECT_EQ(plan.message, config::Limits().max_message_size);
}

TEST(MemoryPlan, ABudgetThatIsLargerThanTheWatermarkAllowsIsBroughtBelowIt) {
  config::Limits limits;
  limits.paging_budget_bytes = 128 * kMebibyte;
  limits.memory_watermark_bytes = 150 * kMebibyte;
  EXPECT_EQ(plan_memory(limits, 1024 * kMebibyte).paging_budget, 75 * kMebibyte);
}

RC_GTEST_PROP(MemoryPlanProperty, PagingBeginsBeforeDeliveriesAreHeldAndTheseBeforeTheWatermark,
              ()) {
  const auto available = *rc::gen::inRange<std::uint64_t>(100, 1 << 20) * kMebibyte;
  config::Limits limits;
  if (*rc::gen::arbitrary<bool>()) {
    limits.paging_budget_bytes = *rc::gen::inRange<std::uint64_t>(1, 1 << 20) * kMebibyte;
  }
  const MemoryPlan plan = plan_memory(limits, available);
  RC_ASSERT(plan.paging_budget <= plan.watermark / 2);
  RC_ASSERT(plan.paging_budget < plan.delivery_budget);
  RC_ASSERT(plan.delivery_budget < plan.watermark);
  RC_ASSERT(plan.watermark < available);
  RC_ASSERT(plan.message <= available / 4);
}

}  // namespace
}  // namespace leveret::server::memory_plan_test

#include <future>
#include <gtest/gtest.h>
#include <string>

#include "config/metadata/metadata_database.h"
#include "server/core/control/control.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "tests/unit/server/running_broker.h"

namespace leveret::server::load_test {
namespace {

TEST(ControlLoad, AQueueWithArgumentsThatAreNoLongerValidIsStillThereForItsMessages) {
  using namespace std::string_literals;
  const std::string no_number = "\x0cx-max-lengthS\0\0\0\4many"s;
  const RunningBroker::Prepare store_queue = [&no_number](const std::string& directory) {
    config::MetadataDatabase store({.directory = directory});
    store.commit({config::put_queue({"/", "jobs", true, false, no_number}, store.take_store_id(),
                                    config::Origin::kClient)});
  };
  RunningBroker broker(4, store_queue);
  QueueDeclaration jobs;
  jobs.vhost = "/";
  jobs.name = "jobs";
  jobs.passive = true;
  std::promise<bool> found;
  broker.run_on(broker.loops(), [&](Loop& loop) {
    declare_queue(loop.part<Control>(), jobs, [&found](Loop&, const QueueDeclared& declared) {
      found.set_value(!declared.error);
    });
  });
  EXPECT_TRUE(found.get_future().get());
}

}  // namespace
}  // namespace leveret::server::load_test

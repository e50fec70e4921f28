# The server's queues and the store on a disk that fails, thousands of times with other random numbers each.
add_executable(test_sim
  bodies.cc
  bookkeeper.cc
  clients.cc
  inspect.cc
  ledger.cc
  life.cc
  plan.cc
  sim_test.cc
  simulation.cc
  stream_simulation.cc
)
target_link_libraries(test_sim PRIVATE leveret_queues leveret_fake_disk GTest::gtest)
set_target_properties(test_sim PROPERTIES UNITY_BUILD ${LEVERET_UNITY} UNITY_BUILD_BATCH_SIZE 5)
add_test(NAME Simulation.OfTheStoreLosesNothing COMMAND test_sim)
set_tests_properties(Simulation.OfTheStoreLosesNothing PROPERTIES LABELS unit TIMEOUT 600)

# The server's queues and the store on a disk that fails, thousands of times with other random numbers each.
add_library(leveret_sim STATIC)
target_link_libraries(leveret_sim PUBLIC leveret_queues leveret_fake_disk GTest::gtest)
compile_in_batches(leveret_sim bodies.cc bookkeeper.cc clients.cc inspect.cc ledger.cc life.cc plan.cc seeds.cc
                   workload.cc)
compile_as(leveret_sim hot)

# simulation(PROGRAM TEST SOURCE...)
function(simulation program test)
  add_executable(${program})
  target_link_libraries(${program} PRIVATE leveret_sim GTest::gtest_main)
  compile_in_batches(${program} ${ARGN})
  compile_as(${program} hot)
  add_test(NAME ${test} COMMAND ${program})
  # The cost makes ctest start it first, beside the short tests.
  set_tests_properties(${test} PROPERTIES LABELS unit-store TIMEOUT 1800 COST 100)
endfunction()

simulation(test_sim Simulation.OfTheStoreLosesNothing sim_test.cc simulation.cc stream_simulation.cc
           commit_simulation.cc key_simulation.cc progress_simulation.cc)
if(LEVERET_CLUSTER)
  simulation(test_cluster_sim Simulation.OfAClusterLosesNothing
             cluster/brokers.cc cluster/catch_up_test.cc cluster/cluster_test.cc cluster/election_test.cc
             cluster/healing_test.cc cluster/machine.cc cluster/maintenance_test.cc cluster/network.cc
             cluster/restore_test.cc
             cluster/tampering.cc cluster/world.cc)
  target_link_libraries(test_cluster_sim PRIVATE leveret_cluster)
endif()

# What simulations of the store stand on.
add_library(leveret_fake_disk STATIC)
compile_in_batches(leveret_fake_disk fake_disk.cc fake_inode.cc)
compile_as(leveret_fake_disk hot)
target_link_libraries(leveret_fake_disk PUBLIC leveret_queue)

leveret_tests(store leveret_fake_disk SQLite::SQLite3)
# Sanitizers turn the block cache off, and a full run builds only this program without them.
target_sources(test_store PRIVATE ../queue/block_cache_test.cc)

# What simulations of the store stand on.
add_library(leveret_fake_disk STATIC fake_disk.cc fake_inode.cc)
target_link_libraries(leveret_fake_disk PUBLIC leveret_queue)

leveret_tests(store leveret_fake_disk SQLite::SQLite3)
# Sanitizers turn the block cache off, and a full run builds only this program without them.
target_sources(test_store PRIVATE ../queue/block_cache_test.cc)
test_batch(alive_messages crc32c disk fake_disk file_name lost_inode message_record posix_disk queue_store
           record_batch held_records state_collector)
test_batch(record_reader recovery_crash recovery repair store_model store_progress stream/log stream/segment
           verify page_compaction trailer_format)

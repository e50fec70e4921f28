# What simulations of the store stand on.
add_library(leveret_fake_disk STATIC fake_disk.cc fake_inode.cc)
target_link_libraries(leveret_fake_disk PUBLIC leveret_queue)

leveret_tests(store leveret_fake_disk)
test_batch(alive_messages crc32c disk fake_disk file_name lost_inode message_record posix_disk queue_store
           record_batch)
test_batch(record_reader recovery_crash recovery repair store_model store_progress stream/log stream/segment
           verify)

# What simulations of the store stand on.
add_library(leveret_fake_disk STATIC fake_disk.cc fake_inode.cc)
target_link_libraries(leveret_fake_disk PUBLIC leveret_queue)

leveret_tests(store leveret_fake_disk)

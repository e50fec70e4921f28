leveret_tests(queue leveret_queue)

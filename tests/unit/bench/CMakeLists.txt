leveret_tests(bench leveret_bench_parts)
test_batch(histogram options)

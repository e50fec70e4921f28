#pragma once

#include <fmt/format.h>

// The shared library of fmt 9 lacks the function that spdlog formats with, so every source that
// logs would compile 75 KB of it again. Later versions of fmt declare this themselves.
#if FMT_VERSION / 10000 == 9
extern template void fmt::detail::vformat_to<char>(buffer<char>&, string_view, format_args,
                                                   locale_ref);
#endif

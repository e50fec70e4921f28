#pragma once

#include <cstddef>
#include <span>
#include <string_view>

// Names that people spell in several ways, and misspell.
namespace leveret {

// The number of letters to insert, delete or replace to turn `a` into `b`.
std::size_t edit_distance(std::string_view a, std::string_view b, bool swap_is_one_edit = false);

// Whether both are the same words: auto_delete, auto-delete, autoDelete, AUTO DELETE.
bool same_spelling(std::string_view a, std::string_view b);

// The one of `known` that was most likely meant; empty if none is near.
std::string_view nearest_name(std::string_view name, std::span<const std::string_view> known);

}  // namespace leveret

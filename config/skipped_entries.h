#pragma once

#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"

// An entry that cannot be read changes nothing: the last applied version takes its place.
namespace leveret::config {

// The ConfigurationFinding::trouble for such an entry.
inline constexpr const char* kEntrySkipped = "entry_skipped";

// Adds to fresh->definitions those of `last` that it lacks, and for which a skipped entry stands.
// That is the one with the same identity. If there is none, a typo in one part of the identity is
// assumed, unless the entry has stood for nothing in the last file either. An entry with a newly
// misspelt key counts as skipped.
void keep_last_versions(const Definitions& last, const AppliedState& applied, Configuration* fresh);

// After that: sets the findings and AppliedState::unmatched_entries. An entry that is skipped only
// because it refers to another skipped one gets no finding of its own.
void report_skipped_entries(Configuration* fresh);

}  // namespace leveret::config

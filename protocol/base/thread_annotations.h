#pragma once

// Clang's thread-safety analysis; empty for other compilers.
#if defined(__clang__)
#define LV_ANALYSIS(attribute) __attribute__((attribute))
#else
#define LV_ANALYSIS(attribute)
#endif

// On a member: only touched with that mutex held.
#define LV_GUARDED_BY(mutex) LV_ANALYSIS(guarded_by(mutex))
// On a function: the caller holds these mutexes.
#define LV_REQUIRES(...) LV_ANALYSIS(requires_capability(__VA_ARGS__))

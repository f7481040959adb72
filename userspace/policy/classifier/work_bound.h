// Proves that a diagram exceeds the compiler's work limit, in a small part of the time that building it
// takes.
#pragma once

#include "policy/classifier/entries.h"

namespace neuwerk::policy {

// What diagram_slices.cpp charges for each entry of a new list, and for each boundary of a set in it.
inline constexpr std::uint64_t units_per_stored_index = 8;
inline constexpr std::uint64_t units_per_event = 4;

// Exhausts `work` if add_entries() is certain to exhaust it. Otherwise `work` does not change.
void spend_if_too_complex(const Entries &entries, Work &work);

} // namespace neuwerk::policy

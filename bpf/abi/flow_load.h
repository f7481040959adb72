// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines how full a flow table may get. A large table has longer probes, and needs less memory for a flow.
#pragma once

enum {
	NW_LARGE_TABLE_ENTRIES = 1 << 22,
	// From this share of used entries on, a new entry may find no slot within the probe limit.
	NW_SMALL_TABLE_FULL_PERCENT = 60,
	NW_LARGE_TABLE_FULL_PERCENT = 70,
};

#define NW_TABLE_FULL_PERCENT(entries)                                                                       \
	((entries) < NW_LARGE_TABLE_ENTRIES ? NW_SMALL_TABLE_FULL_PERCENT : NW_LARGE_TABLE_FULL_PERCENT)

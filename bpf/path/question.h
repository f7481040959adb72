// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// What classify.h is asked, and the rest of its answer.
#pragma once

#include "abi/policy.h"

struct nw_question {
	__u32 value[NW_FIELD_COUNT];      // of nw_decide_fields; a forest puts classes in their place
	__u32 first_node, first_decision; // of the half
	__u32 order;                      // the least that was found so far; 0 at first
	__u32 audit;                      // the decision that the audit-only pass found, where it was asked
	__u32 inspection;                 // enum nw_inspection
};

// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the input of classify.h and its additional results.
#pragma once

#include "abi/policy.h"

struct nw_question {
	__u32 value[NW_FIELD_COUNT];      // of nw_decide_fields; a forest puts classes in their place
	__u32 first_node, first_decision; // of the bank
	__u32 order;                      // the least that was found so far; 0 at first
	__u32 audit;                      // the decision of the audit-only pass, if that has run
	__u32 inspection;                 // enum nw_inspection
};

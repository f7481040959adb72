// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Gives classify.h access to its tables in one bank of the maps.
#pragma once

#include "abi/handoff.h"
#include "grants.h"
#include "inspection.h"
#include "path/question.h"

NW_STEP const struct nw_policy_node *nw_table_node(const struct nw_question *question, __u32 index)
{
	return nw_env_policy_node(question->first_node + index);
}

NW_STEP const struct nw_decision *nw_table_decision(const struct nw_question *question, __u32 index)
{
	return index == NW_NO_DECISION ? 0 : nw_env_decision(question->first_decision + index);
}

NW_STEP __u32 nw_table_grants(const struct nw_question *question, __u32 head, const struct nw_tuple *tuple)
{
	__u32 bank = question->first_decision != 0;
	return nw_granted(head, bank, nw_grant_address(tuple, bank));
}

NW_STEP __u32 nw_table_inspection(const struct nw_question *question, __u32 head,
				  const struct nw_tuple *tuple)
{
	const struct nw_decision *link = nw_table_decision(question, head + 1);
	if (!link || !link->flags)
		return 0;
	__u32 bank = question->first_decision != 0;
	return nw_inspection_before(head, bank, nw_grant_address(tuple, bank), question->order);
}

NW_STEP const struct nw_set_membership *nw_table_membership(const struct nw_question *question,
							    const struct nw_address *address)
{
	(void)question;
	return nw_env_sets_of(address);
}

#include "classify.h"

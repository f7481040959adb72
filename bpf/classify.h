// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Maps the fields of a packet to the index of its decision, through a diagram or a forest. XDP, the poller
// and policy/ all compile this file. Each first defines the table accessors nw_table_node, nw_table_decision,
// nw_table_grants, nw_table_inspection and nw_table_membership.
#pragma once

#include "abi/families.h"
#include "abi/forest.h"
#include "abi/handoff.h"
#include "ipv6_numbers.h"
#include "path/address_set.h"
#include "path/decide.h"
#include "path/parse.h"
#include "path/question.h"

// Returns the reference that one node of NW_FIELD_SETS selects. `membership` is null for an address in no
// set.
NW_ENV_GLOBAL __u32 nw_test_sets(const struct nw_question *question, __u32 reference,
				 const struct nw_set_membership *membership)
{
	const struct nw_policy_node *node = question ? nw_table_node(question, NW_REF_INDEX(reference)) : 0;
	if (!node)
		return 0;
	for (int i = 0; membership && i < NW_NODE_SET_TESTS; i++)
		if (nw_is_member(membership, node->key[i]))
			return node->ref[i];
	return node->ref[NW_NODE_SET_TESTS];
}

// Returns the index of the decision below `reference`, or NW_NO_DECISION. Only a packet that reaches a rule
// with a set looks `address` up. The callers have no branch for sets, which would multiply the verifier's
// states.
NW_ENV_GLOBAL __u32 nw_descend(const struct nw_question *question, __u32 reference,
			       const struct nw_address *address)
{
	if (!question)
		return NW_NO_DECISION;
	for (int step = 0; step < NW_DECIDE_STEPS_MAX; step++) {
		__u32 field = NW_REF_FIELD(reference);
		if (field >= NW_FIELD_SETS)
			break;
		const struct nw_policy_node *node = nw_table_node(question, NW_REF_INDEX(reference));
		if (!node)
			break;
		reference = nw_decide_step(node, field, question->value);
	}
	if (NW_REF_FIELD(reference) == NW_FIELD_SETS) {
		const struct nw_set_membership *membership = nw_table_membership(question, address);
		for (int step = 0; step < NW_SET_STEPS_MAX && NW_REF_FIELD(reference) == NW_FIELD_SETS;
		     step++)
			reference = nw_test_sets(question, reference, membership);
	}
	return NW_REF_FIELD(reference) == NW_FIELD_DECISION ? NW_REF_INDEX(reference) : NW_NO_DECISION;
}

// Returns the node that contains a word.
NW_STEP const struct nw_node_words *nw_words_at(const struct nw_question *question, __u32 word)
{
	return (const struct nw_node_words *)nw_table_node(question, word / NW_NODE_WORDS);
}

// Replaces IPv6 addresses by their numbers, and the source by its alias if it has one. Returns the next root,
// or a reference to NW_FIELD_FAMILIES if the table is truncated.
NW_STEP __u32 nw_enter_families(struct nw_question *question, const struct nw_tuple *tuple, __u32 root)
{
	const struct nw_families *families =
		(const struct nw_families *)nw_table_node(question, NW_REF_INDEX(root));
	const __u32 failed = NW_REF(NW_FIELD_FAMILIES, 0);
	if (!families)
		return failed;
	__u32 *value = question->value;
	if (nw_is_ipv6_address(&tuple->source) &&
	    !(NW_ENV_HAS_IPV6 && nw_number_addresses(question, families, tuple)))
		return failed;
	if (!families->aliases)
		return families->root;
	__u32 alias = nw_descend(question, families->aliases, &tuple->source);
	if (alias == NW_NO_DECISION)
		return failed;
	if (alias)
		value[NW_FIELD_SOURCE] =
			alias |
			(value[NW_FIELD_SOURCE] >= NW_IPV6_FIRST ? NW_IPV6_FIRST : NW_IPV4_ALIAS_FIRST);
	return families->root;
}

// All eight bounds share one branch, because the CPU cannot predict which of them fails.
NW_STEP bool nw_box_holds(const struct nw_box *box, const struct nw_question *question, __u64 lanes)
{
	__u64 source = (__u64)box->source_span - (question->value[NW_FIELD_SOURCE] - box->source);
	__u64 destination =
		(__u64)box->destination_span - (question->value[NW_FIELD_DESTINATION] - box->destination);
	__u64 inside = ((lanes | NW_LANE_GUARDS) - box->low) & (box->high - lanes);
	return !((source | destination) >> 63 | (~inside & NW_LANE_GUARDS));
}

// Returns the order of the first box that contains the packet, if it is less than `best`. The upper bits
// select the trees that remain to be searched.
NW_ENV_GLOBAL __u64 nw_search_tree(const struct nw_question *question, __u64 cut, __u32 best)
{
	const __u64 nothing = 0xffffffffull << 32 | best;
	if (!question)
		return 0;
	for (int level = 0; NW_CUT_WIDTH(cut); level++) {
		__u32 bits = question->value[NW_CUT_FIELD(cut)] >> NW_CUT_SHIFT(cut);
		__u32 word = NW_CUT_FIRST(cut) + (bits & ((1u << NW_CUT_WIDTH(cut)) - 1));
		const struct nw_node_words *node = nw_words_at(question, word);
		if (!node || level == NW_TREE_LEVELS)
			return 0;
		cut = node->word[word % NW_NODE_WORDS];
		if (NW_CUT_LEAST(cut) >= best)
			return nothing;
	}
	__u64 lanes = NW_LANES(question->value[NW_FIELD_SERVICE], question->value[NW_FIELD_SOURCE_PORT]);
	for (__u32 i = 0; i < NW_LEAF_BOXES && i < NW_CUT_SHIFT(cut); i++) {
		__u32 word = NW_CUT_FIRST(cut) + i * NW_BOX_WORDS;
		const struct nw_node_words *node = nw_words_at(question, word);
		if (!node)
			return 0;
		const struct nw_box *box =
			(const struct nw_box *)&node->word[word & (NW_NODE_WORDS - NW_BOX_WORDS)];
		if (!nw_box_holds(box, question, lanes))
			continue;
		__u64 order = box->high >> NW_LANE_BITS;
		return order < best ? box->low >> NW_LANE_BITS << 32 | order : nothing;
	}
	return nothing;
}

// Returns the lowest order among the matching boxes of one pass and `edited`, which is ignored if 0.
NW_STEP __u32 nw_search_trees(const struct nw_question *question, const struct nw_forest *forest,
			      enum nw_pass pass, __u32 edited)
{
	const struct nw_node_words *roots = nw_words_at(question, (1 + pass) * NW_NODE_WORDS);
	if (!roots)
		return 0;
	__u32 best = edited ? edited : (__u32)NW_ORDER_NONE, trees = forest->pass[pass].trees;
	for (__u32 tree = 0; tree < NW_FOREST_TREES && trees >> tree; tree++) {
		if (!(trees >> tree & 1) || NW_CUT_LEAST(roots->word[tree]) >= best)
			continue;
		__u64 found = nw_search_tree(question, roots->word[tree], best);
		best = (__u32)found;
		trees &= (__u32)(found >> 32);
	}
	return best;
}

// Returns the order of a decision from the forest's diagram, or `best` if that is lower.
NW_STEP __u32 nw_earlier(const struct nw_question *question, __u32 index, __u32 best)
{
	const struct nw_decision *decision = nw_table_decision(question, index);
	if (!decision)
		return 0;
	return decision->audit_rule < best ? decision->audit_rule : best;
}

// Runs the first pass up to the grant lookup, and returns the decision of the forest's diagram. `order` is
// set from the trees. Decision 0 has no order, and means that the diagram need not be searched.
NW_STEP __u32 nw_enter_forest(struct nw_question *question, const struct nw_address *destination)
{
	const struct nw_forest *forest = (const struct nw_forest *)nw_table_node(question, 0);
	if (!forest)
		return NW_NO_DECISION;
	if (forest->pass[NW_PASS_FIRST].edits) {
		question->order = nw_descend(question, forest->pass[NW_PASS_FIRST].edits, destination);
		question->audit = nw_descend(question, forest->pass[NW_PASS_AUDIT].edits, destination);
		if (question->order == NW_NO_DECISION || question->audit == NW_NO_DECISION)
			return NW_NO_DECISION;
	}
	for (int field = 0; field < NW_FIELD_COUNT; field++) {
		if (!forest->classes[field])
			continue;
		question->value[field] = nw_descend(question, forest->classes[field], destination);
		if (question->value[field] == NW_NO_DECISION)
			return NW_NO_DECISION;
	}
	question->order = nw_search_trees(question, forest, NW_PASS_FIRST, question->order);
	if (forest->pass[NW_PASS_FIRST].rest_least >= question->order)
		return 0;
	return nw_descend(question, forest->pass[NW_PASS_FIRST].rest, destination);
}

// Runs the first pass from any root. The families and the forest share this call, because some mitigations of
// speculative execution make each return a mispredicted branch.
NW_ENV_GLOBAL __u32 nw_first_pass(struct nw_question *question, __u32 root, const struct nw_tuple *tuple)
{
	if (!question || !tuple)
		return NW_NO_DECISION;
	if (NW_REF_FIELD(root) == NW_FIELD_FAMILIES)
		root = nw_enter_families(question, tuple, root);
	return root == NW_REF_FOREST ? nw_enter_forest(question, &tuple->destination)
				     : nw_descend(question, root, &tuple->destination);
}

NW_ENV_GLOBAL __u32 nw_audit_pass(const struct nw_question *question, const struct nw_address *destination)
{
	const struct nw_forest *forest = question ? (const struct nw_forest *)nw_table_node(question, 0) : 0;
	if (!forest)
		return 0;
	__u32 best = nw_search_trees(question, forest, NW_PASS_AUDIT, question->audit);
	if (forest->pass[NW_PASS_AUDIT].rest_least < best) {
		__u32 found = nw_descend(question, forest->pass[NW_PASS_AUDIT].rest, destination);
		best = nw_earlier(question, found, best);
	}
	return best == NW_ORDER_NONE ? 0 : best;
}

// Returns the index of the decision, or NW_NO_DECISION. Grants are looked up here, because Linux 6.1 has no
// stack space for that in the functions above.
NW_STEP __u32 nw_classify(struct nw_question *question, __u32 root, const struct nw_tuple *tuple)
{
	__u32 index = NW_REF_FIELD(root) < NW_FIELD_COUNT ? nw_descend(question, root, &tuple->destination)
							  : nw_first_pass(question, root, tuple);
	const struct nw_decision *decision = nw_table_decision(question, index);
	if (decision && decision->flags & NW_DECISION_HAS_GRANTS) {
		question->inspection = nw_table_inspection(question, index, tuple);
		index = nw_table_grants(question, index, tuple);
	}
	if (!question->order) // Only a forest sets it.
		return index;
	index = nw_earlier(question, index, question->order);
	decision = index == NW_ORDER_NONE ? 0 : nw_table_decision(question, index);
	if (!decision)
		return NW_NO_DECISION;
	if (decision->flags & NW_DECISION_ASKS_AUDIT)
		question->audit = nw_audit_pass(question, &tuple->destination);
	return index;
}

// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Finds the range numbers of a packet's IPv6 addresses, in the range index or else in the B-trees. Like
// classify.h, it needs nw_table_node to be defined first.
#pragma once

#include "abi/forest.h"
#include "abi/range_index.h"
#include "path/parse.h"
#include "path/question.h"

#ifndef NW_ENV_HAS_IPV6
#define NW_ENV_HAS_IPV6 true
#endif

// 1 where the address is less than the key, else 0: the borrow of a subtraction, without a branch.
NW_STEP __u64 nw_is_below(__u64 high, __u64 low, const __u64 *key)
{
	__u64 borrow = ((~low & key[1]) | (~(low ^ key[1]) & (low - key[1]))) >> 63;
	return ((~high & key[0]) | (~(high ^ key[0]) & (high - key[0] - borrow))) >> 63;
}

// Returns the number of an IPv6 address in nw_ranges, or 0 if the table is truncated.
NW_ENV_GLOBAL __u32 nw_number_of(const struct nw_question *question, __u64 high, __u64 low, __u32 first_node,
				 __u32 last)
{
	if (!NW_ENV_HAS_IPV6) // Linux 6.1 also verifies a function that nothing calls.
		return 0;
	__u32 index = 0;
	for (int shift = NW_RANGE_BITS * (NW_RANGE_LEVELS - 1); shift >= 0; shift -= NW_RANGE_BITS) {
		__u32 last_here = last >> shift;
		if (!last_here)
			continue;
		const struct nw_node_words *node =
			question ? (const struct nw_node_words *)nw_table_node(question, first_node + index)
				 : 0;
		if (!node)
			return 0;
		__u64 word = 0;
		for (__u64 step = NW_NODE_WORDS / 2; step >= 2; step /= 2) {
			__u64 middle = word + step;
			__asm__("" : "+r"(middle)); // keeps the mask, which the verifier of Linux 6.1 needs
			__u64 below = nw_is_below(high, low, &node->word[middle & (NW_NODE_WORDS - 2)]);
			__asm__("" : "+r"(below)); // or the compiler makes a branch of it
			word += step & (below - 1);
		}
		index = index << NW_RANGE_BITS | (__u32)word / 2;
		index = index < last_here ? index : last_here;
		first_node += (last_here >> NW_RANGE_BITS) + 1;
	}
	return NW_IPV6_FIRST + index;
}

NW_STEP __u32 nw_number_in(const struct nw_question *question, const struct nw_ranges *ranges,
			   const struct nw_address *address)
{
	const nw_word *word = (const nw_word *)address->word_be;
	return nw_number_of(question, __builtin_bswap64(word[0]), __builtin_bswap64(word[1]),
			    ranges->first_node, ranges->last);
}

// Compares two numbers below 2^63 without a branch.
NW_STEP __u64 nw_is_less(__u64 a, __u64 b)
{
	return (a - b) >> 63;
}

// Returns how many of the first 15 keys are less than `offset`. The first round loads both cache lines at
// once.
NW_STEP __u32 nw_search_keys(const struct nw_node_words *keys, __u64 offset)
{
	if (offset > NW_INDEX_OFFSET_MAX)
		offset = NW_INDEX_OFFSET_MAX;
	__u64 quarter = nw_is_less(keys->word[3], offset) + nw_is_less(keys->word[7], offset) +
			nw_is_less(keys->word[11], offset);
	const nw_word *key = (const nw_word *)keys + 4 * quarter;
	return (__u32)(4 * quarter + nw_is_less(key[0], offset) + nw_is_less(key[1], offset) +
		       nw_is_less(key[2], offset));
}

// Returns the number that a step with short keys gives to `value`, or 0 if the table ends too soon.
NW_STEP __u32 nw_search_short_keys(const struct nw_question *question, const struct nw_index_step *step,
				   __u64 value)
{
	const struct nw_short_keys *keys = (const struct nw_short_keys *)nw_table_node(
		question, step->code >> NW_INDEX_FLAG_BITS >> NW_INDEX_SHIFT_BITS);
	if (!keys)
		return 0;
	if (__builtin_expect(value < step->base, 0))
		return step->first;
	__u64 offset = (value - step->base) >> NW_INDEX_SHIFT(step->code >> NW_INDEX_FLAG_BITS);
	if (offset > NW_INDEX_SHORT_KEY_MAX)
		offset = NW_INDEX_SHORT_KEY_MAX;
	__asm__("" : "+r"(offset)); // With a known range, the compiler turns each comparison into a branch.
	const __u32 *key = keys->key;
	const __u64 quarter =
		nw_is_less(key[7], offset) + nw_is_less(key[15], offset) + nw_is_less(key[23], offset);
	key += 8 * quarter;
	const __u64 half = nw_is_less(key[3], offset);
	key += 4 * half;
	return step->first + (__u32)(8 * quarter + 4 * half + nw_is_less(key[0], offset) +
				     nw_is_less(key[1], offset) + nw_is_less(key[2], offset));
}

NW_STEP __u32 nw_radix_position(__u64 value, __u64 base, __u32 operand)
{
	if (__builtin_expect(value < base, 0))
		return 0;
	__u64 position = (value - base) >> NW_INDEX_SHIFT(operand);
	__u32 last = operand >> NW_INDEX_SHIFT_BITS;
	return __builtin_expect(position < last, 1) ? (__u32)position + 1 : last;
}

NW_STEP bool nw_find_step(const struct nw_question *question, __u32 index, const struct nw_index_step **step)
{
	const struct nw_index_step *steps =
		(const struct nw_index_step *)nw_table_node(question, index / NW_INDEX_STEPS_PER_NODE);
	if (!steps)
		return false;
	__asm__ volatile("" : "+r"(steps)); // The verifier needs the test before the addition.
	*step = steps + index % NW_INDEX_STEPS_PER_NODE;
	return true;
}

// Returns the number of an IPv6 address from the range index, or 0 if the index does not have it. `value` is
// the upper half of the address.
NW_ENV_GLOBAL __u32 nw_search_index(const struct nw_question *question, const struct nw_index_step *step,
				    __u64 value, __u64 low_be)
{
	if (!question || !step)
		return 0;
	const volatile __u64 spilled_low_be = low_be; // leaves the registers to what every step needs
	for (int i = 0; i < NW_INDEX_STEP_LIMIT; i++) {
		__u32 code = step->code, next;
		if (__builtin_expect(code & NW_INDEX_LOW_HALF, 0))
			value = __builtin_bswap64(spilled_low_be);
		if (code & NW_INDEX_RADIX) {
			next = nw_radix_position(value, step->base, code >> NW_INDEX_FLAG_BITS);
		} else if (code & NW_INDEX_SEARCH) {
			const void *keys = nw_table_node(question, code >> NW_INDEX_FLAG_BITS);
			if (!keys)
				return 0;
			next = nw_search_keys((const struct nw_node_words *)keys, value - step->base);
		} else {
			return code & NW_INDEX_FINAL ? nw_search_short_keys(question, step, value) : 0;
		}
		next += step->first;
		if (step->code & NW_INDEX_FINAL)
			return next;
		if (!nw_find_step(question, next, &step))
			break;
	}
	return 0;
}

// Without the variable, the compiler assembles the word from two loads.
NW_STEP __u64 nw_upper_half(const struct nw_address *address)
{
	const nw_word *word = (const nw_word *)address->word_be;
	return __builtin_bswap64(*word);
}

NW_STEP bool nw_is_upper_radix(const struct nw_index_step *step)
{
	return NW_INDEX_FLAGS(step->code) == NW_INDEX_RADIX;
}

// Takes one radix step on the upper half of an address. Returns false if the table ends too soon.
NW_STEP bool nw_follow_radix(const struct nw_question *question, const struct nw_index_step **step,
			     const struct nw_address *address)
{
	const __u32 next = (*step)->first + nw_radix_position(nw_upper_half(address), (*step)->base,
							      (*step)->code >> NW_INDEX_FLAG_BITS);
	return nw_find_step(question, next, step);
}

// Returns the number of an address from `step` on, or 0. Most searches have only one node of keys left.
NW_STEP __u32 nw_finish_search(const struct nw_question *question, const struct nw_index_step *step,
			       const struct nw_address *address)
{
	if (__builtin_expect(NW_INDEX_FLAGS(step->code) == NW_INDEX_FINAL, 1))
		return nw_search_short_keys(question, step, nw_upper_half(address));
	if (NW_INDEX_FLAGS(step->code) == (NW_INDEX_RADIX | NW_INDEX_FINAL))
		return step->first + nw_radix_position(nw_upper_half(address), step->base,
						       step->code >> NW_INDEX_FLAG_BITS);
	if (__builtin_expect(NW_INDEX_FLAGS(step->code) != (NW_INDEX_SEARCH | NW_INDEX_FINAL), 0))
		return nw_search_index(question, step, nw_upper_half(address),
				       ((const nw_word *)address->word_be)[1]);
	const void *keys = nw_table_node(question, step->code >> NW_INDEX_FLAG_BITS);
	return keys ? step->first + nw_search_keys((const struct nw_node_words *)keys,
						   nw_upper_half(address) - step->base)
		    : 0;
}

// Numbers both addresses, and returns whether it could. The two searches advance together, so the
// processor overlaps their cache misses.
NW_STEP bool nw_number_addresses(struct nw_question *question, const struct nw_families *families,
				 const struct nw_tuple *tuple)
{
	const struct nw_index_roots *roots = (const struct nw_index_roots *)families->zero;
	const struct nw_index_step *source = &roots->source, *destination = &roots->destination;
#pragma nounroll
	for (int i = 0;
	     i < NW_INDEX_STEP_LIMIT && (nw_is_upper_radix(source) || nw_is_upper_radix(destination)); i++) {
		if (nw_is_upper_radix(source) && !nw_follow_radix(question, &source, &tuple->source))
			return false;
		if (nw_is_upper_radix(destination) &&
		    !nw_follow_radix(question, &destination, &tuple->destination))
			return false;
	}
	__u32 *value = question->value;
	value[NW_FIELD_SOURCE] = nw_finish_search(question, source, &tuple->source);
	value[NW_FIELD_DESTINATION] = nw_finish_search(question, destination, &tuple->destination);
	if (__builtin_expect(!value[NW_FIELD_SOURCE], 0))
		value[NW_FIELD_SOURCE] = nw_number_in(question, &families->source, &tuple->source);
	if (__builtin_expect(!value[NW_FIELD_DESTINATION], 0))
		value[NW_FIELD_DESTINATION] =
			nw_number_in(question, &families->destination, &tuple->destination);
	return value[NW_FIELD_SOURCE] && value[NW_FIELD_DESTINATION];
}

// Names a stored part by its slot, one digit, and the start of its digest. An empty part has no name.
#include "features/feeds/content_store.h"

#include "base/text.h"
#include "base/crypto/crypto.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::feeds {

namespace {

using Operations = std::vector<state::Operation>;
using MaybeHead = std::optional<sets::FeedHead>;

constexpr std::size_t digest_bytes = 8;
constexpr std::string_view slots = "012";

std::string_view name_in(const MaybeHead &head, std::size_t bucket)
{
	return head && bucket < head->stored_parts.size() ? std::string_view(head->stored_parts[bucket]) : "";
}

std::string_view digest_in(std::string_view name)
{
	return name.substr(name.empty() ? 0 : 1);
}

std::string short_digest(const sets::Part &part)
{
	return crypto::to_hex(part.digest().substr(0, digest_bytes));
}

} // namespace

bool has_same_parts(const sets::FeedHead &one, const sets::FeedHead &other)
{
	return std::ranges::equal(one.stored_parts, other.stored_parts, {}, digest_in, digest_in);
}

std::string ContentStore::head_key(bool is_held) const
{
	return text(is_held ? records::key::held_feed_heads : records::key::feed_heads, feed_);
}

std::string ContentStore::part_key(std::size_t bucket, char slot) const
{
	return text(records::key::feed_parts, feed_, '/', bucket, '.', slot);
}

Result<MaybeHead> ContentStore::head(bool is_held) const
{
	return store_.get(head_key(is_held)).transform([](const std::optional<state::Record> &record) {
		return record ? MaybeHead(sets::FeedHead::parse(record->value)) : std::nullopt;
	});
}

Result<sets::Parts> ContentStore::sample_held(std::size_t entry_count) const
{
	const auto held = NW_TRY(head(true));
	sets::Parts parts;
	for (std::size_t bucket = 0, count = 0; bucket < sets::bucket_count && count < entry_count;
	     bucket++) {
		auto part = NW_TRY(read_part(bucket, name_in(held, bucket)));
		count += part.lines().size();
		parts.at(bucket) = std::move(part);
	}
	return parts;
}

Result<sets::Part> ContentStore::read_part(std::size_t bucket, std::string_view name) const
{
	auto record =
		NW_TRY(name.empty() ? std::optional<state::Record>() : store_.get(part_key(bucket, name[0])));
	sets::Part part(record ? std::move(record->value) : "");
	if (short_digest(part) != digest_in(name))
		return fail(ErrorKind::corrupt,
			    text("part ", bucket, " of its stored entries is missing or damaged"));
	return part;
}

Result<sets::SharedList> ContentStore::load(const sets::SharedList &known) const
{
	auto stored = head(false);
	if (!stored || !*stored)
		return stored.transform([](const MaybeHead &) { return sets::SharedList(); });
	if ((*stored)->stored_parts.size() != sets::bucket_count)
		return fail(ErrorKind::corrupt, text("record ", head_key(false), " is damaged"));
	sets::Parts parts = known ? known->parts : sets::Parts();
	for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++) {
		const std::string_view name = name_in(*stored, bucket);
		sets::Part &part = parts.at(bucket);
		if (short_digest(part) == digest_in(name))
			continue;
		part = NW_TRY(read_part(bucket, name));
	}
	(*stored)->stored_parts.clear(); // Only the store needs them.
	parts[sets::head_index] = sets::Part((*stored)->json());
	return std::make_shared<const sets::List>(std::move(parts));
}

Result<Operations> ContentStore::stage(const sets::Parts &parts, sets::FeedHead &head,
				       const state::Operation &guard, bool rewrites_all)
{
	const auto enforced = this->head(false), held = this->head(true);
	if (!enforced || !held)
		return std::unexpected(enforced ? held.error() : enforced.error());
	Operations pending{guard};
	std::size_t pending_bytes = 0;
	head.stored_parts.assign(sets::bucket_count, {});
	for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++) {
		const sets::Part &part = parts.at(bucket);
		const std::array taken{name_in(*enforced, bucket), name_in(*held, bucket)};
		const auto *same = std::ranges::find(taken, short_digest(part), digest_in);
		if (part.text().empty() || (same != taken.end() && !rewrites_all)) {
			head.stored_parts[bucket] = part.text().empty() ? "" : *same;
			continue;
		}
		if (pending_bytes + part.text().size() > transaction_bytes) {
			NW_TRY(store_.write({std::exchange(pending, {guard}), "neuwerkd"}));
			pending_bytes = 0;
		}
		const char slot = *std::ranges::find_if(slots, [&](char each) {
			return !taken[0].starts_with(each) && !taken[1].starts_with(each);
		});
		head.stored_parts[bucket] = slot + short_digest(part);
		pending.push_back(state::put(part_key(bucket, slot), std::string(part.text())));
		pending_bytes += part.text().size();
	}
	return pending;
}

Result<Operations> ContentStore::keep(const MaybeHead &enforced, const MaybeHead &held) const
{
	Operations operations;
	for (const bool is_held : {false, true}) {
		const auto old = NW_TRY(head(is_held));
		for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++)
			if (const std::string_view name = name_in(old, bucket);
			    !name.empty() && !name_in(enforced, bucket).starts_with(name[0]) &&
			    !name_in(held, bucket).starts_with(name[0]))
				operations.push_back(state::erase(part_key(bucket, name[0])));
		const MaybeHead &next = is_held ? held : enforced;
		if (next && (!old || old->json() != next->json()))
			operations.push_back(state::put(head_key(is_held), next->json()));
		else if (!next && old)
			operations.push_back(state::erase(head_key(is_held)));
	}
	return operations;
}

// An interrupted writer may have left parts that no head names.
Operations ContentStore::erase_all() const
{
	Operations operations{state::erase(head_key(false)), state::erase(head_key(true))};
	for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++)
		for (const char slot : slots)
			if (store_.get(part_key(bucket, slot)).value_or(std::nullopt))
				operations.push_back(state::erase(part_key(bucket, slot)));
	return operations;
}

} // namespace neuwerk::feeds

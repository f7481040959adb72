// Validates a change, applies it to the entries and the table, and undoes it if the table refuses it.
#include "controller/sets/addresses/set_store.h"

#include "controller/sets/addresses/range_tree.h"
#include "base/address.h"
#include "base/printable.h"
#include "base/text.h"
#include "path/address_set.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::address_sets {

namespace {

std::unexpected<Error> set_error(ErrorKind kind, const std::string &name, const std::string &what)
{
	return fail(kind, text("address set '", printable(name), "': ", what));
}

} // namespace

SetStore::SetStore(dataplane::SetMemory &memory, const Clock &clock, std::size_t entry_limit)
    : memory_(memory), clock_(clock), entry_limit_(entry_limit)
{
	for (std::uint32_t id = 0; id < NW_SET_LIMIT && !memory.nodes().empty(); id++)
		if (*stored_name(id))
			sets_.emplace(stored_name(id), Set{id, true});
	if (sets_.size() > sets_.count(blocks_set)) // The last process may have died right after a commit.
		memory.reevaluate_flows();
}

Result<> SetStore::replace(const std::string &name, std::vector<Entry> content)
{
	NW_TRY(check(name, content));
	std::erase_if(content, [now = clock_.now()](const Entry &entry) { return entry.expiry <= now; });
	return apply(name, sets_[name].entries.difference_to(std::move(content)));
}

Result<> SetStore::update(const std::string &name, std::vector<Entry> add, std::vector<Entry> remove)
{
	NW_TRY(check(name, add));
	NW_TRY(check(name, remove));
	const Set &set = sets_[name];
	if (set.is_inherited)
		return set_error(ErrorKind::conflict, name, "it needs its full content after a restart");
	const auto has_expired = [now = clock_.now()](const Entry &entry) { return entry.expiry <= now; };
	std::ranges::copy_if(add, std::back_inserter(remove), has_expired);
	std::erase_if(add, has_expired);
	return apply(name, set.entries.difference_of(std::move(add), remove));
}

Result<> SetStore::erase(const std::string &name)
{
	return sets_.contains(name) ? replace(name, {}).transform([&] { forget(name); }) : Result<>();
}

Result<> SetStore::remove_expired()
{
	Result<> result;
	for (const auto &[name, set] : sets_)
		if (auto expired = set.entries.expired(clock_.now()); !expired.empty())
			if (auto removed = update(name, {}, std::move(expired)); !removed)
				result = std::move(removed);
	return result;
}

std::vector<Match> SetStore::lookup(const Address &address) const
{
	const nw_set_membership membership = find_membership(pool_, address);
	const bool is_blocked = Instant(std::chrono::nanoseconds(membership.blocked_until_ns)) > clock_.now();
	std::vector<Match> matches;
	for (const auto &[name, set] : sets_)
		if (set.id == NW_SET_BLOCKS ? is_blocked : nw_is_member(&membership, set.id))
			matches.push_back({name, set.entries.covering({address, address.bit_count()})});
	return matches;
}

std::vector<SetInfo> SetStore::list() const
{
	std::vector<SetInfo> all;
	for (const auto &[name, set] : sets_)
		all.push_back({name, set.id, set.entries.size(), set.is_inherited});
	return all;
}

std::optional<SetInfo> SetStore::find(const std::string &name) const
{
	const auto found = sets_.find(name);
	if (found == sets_.end())
		return std::nullopt;
	return SetInfo{name, found->second.id, found->second.entries.size(), found->second.is_inherited};
}

std::size_t SetStore::table_bytes() const
{
	return memory_.nodes().size_bytes();
}

Result<> SetStore::check(const std::string &name, std::span<const Entry> entries) const
{
	if (name.empty() || name.size() >= NW_SET_NAME_BYTES || printable(name) != name)
		return set_error(ErrorKind::invalid_argument, name,
				 text("a name has 1 to ", NW_SET_NAME_BYTES - 1, " printable bytes"));
	NW_TRY(check_count(name, entries.size()));
	for (const Entry &entry : entries)
		if (const auto &[address, length] = entry.network;
		    length > address.bit_count() || Network::around(address, length) != entry.network)
			return set_error(ErrorKind::invalid_argument, name,
					 format_network(entry.network) + " is not a network");
	return {};
}

Result<> SetStore::check_count(const std::string &name, std::size_t entry_count) const
{
	if (entry_count <= entry_limit_)
		return {};
	return set_error(
		ErrorKind::resource_exhausted, name,
		text(entry_count, " entries exceed the limit of ", entry_limit_, " for all sets together"));
}

Result<> SetStore::apply(const std::string &name, const Difference &difference)
{
	Set &set = sets_.at(name);
	const bool is_new = set.id == NW_SET_LIMIT;
	const Roots before = pool_.roots();
	// Blocks have their own limit, so that a large feed cannot prevent a block.
	const std::size_t count =
		name == blocks_set ? entry_count_
				   : entry_count_ + difference.added.size() - difference.removed.size();
	const auto publish = [&] {
		set.entries.apply(difference.added, difference.removed);
		auto edited = edit_ranges(pool_, set.id,
					  set.is_inherited ? set.entries.all_ranges()
							   : set.entries.ranges_of(difference));
		if (!edited)
			set.entries.apply(difference.removed, difference.added);
		return edited;
	};
	Result<> result = check_count(name, count).and_then([&] {
		return pool_.begin()
			.and_then([&] { return is_new ? assign_id(name, set) : Result<>(); })
			.and_then(publish)
			.transform_error([&](const Error &error) {
				return set_error(error.kind, name, error.what).error();
			});
	});
	if (!result) {
		if (is_new)
			forget(name);
		return result;
	}
	entry_count_ = count;
	set.is_inherited = false;
	if (set.id != NW_SET_BLOCKS && pool_.roots() != before)
		memory_.reevaluate_flows();
	return {};
}

// The name is stored before the first range, so the next process finds no range without a name.
Result<> SetStore::assign_id(const std::string &name, Set &set)
{
	set.id = name == blocks_set ? NW_SET_BLOCKS : NW_SET_BLOCKS + 1;
	while (set.id != NW_SET_BLOCKS && set.id < NW_SET_LIMIT && *stored_name(set.id))
		set.id++;
	if (set.id == NW_SET_LIMIT)
		return fail(ErrorKind::resource_exhausted, text("the limit is ", NW_SET_LIMIT - 1, " sets"));
	std::memcpy(stored_name(set.id) + 1, name.c_str() + 1, name.size());
	nw_publish(stored_name(set.id), name[0]);
	return {};
}

char *SetStore::stored_name(std::uint32_t id) const
{
	return memory_.nodes()[1 + id / NW_SET_NAMES_PER_NODE].name[id % NW_SET_NAMES_PER_NODE];
}

void SetStore::forget(const std::string &name)
{
	if (const std::uint32_t id = sets_.at(name).id; id != NW_SET_LIMIT)
		nw_publish(stored_name(id), '\0');
	sets_.erase(name);
}

} // namespace neuwerk::address_sets

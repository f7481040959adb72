// Adds new entries before it removes old ones, so an entry of both versions is never missing.
#include "controller/sets/named/feed_sets.h"

#include "base/crc32c.h"
#include "base/heap.h"
#include "base/text.h"
#include "path/address_set.h"

#include <algorithm>

namespace neuwerk::sets {

namespace {

constexpr std::size_t large_change_count = 50'000;

std::string set_name(std::string_view feed, std::string_view key)
{
	return key.empty() ? std::string(feed)
			   : text(feed, '#', key.size() <= 12 ? std::string(key) : text(crc32c(key)));
}

std::unexpected<Error> feed_error(std::string_view feed, const Error &error)
{
	return fail(error.kind, text("feed '", feed, "': ", error.what));
}

std::pair<std::size_t, std::size_t> counts_of(const FeedState &state)
{
	std::size_t network_count = 0, name_count = 0;
	for (const auto &[key, subset] : state.subsets) {
		network_count += subset.network_count;
		name_count += subset.name_count;
	}
	return {network_count, name_count};
}

template <typename Target>
std::vector<FeedHit> hits_of(const EnforcedFeeds &feeds, const Target &target, const auto &is_member)
{
	std::vector<FeedHit> hits;
	for (const auto &[feed, state] : feeds.states)
		if (std::ranges::any_of(state->subsets,
					[&](const auto &each) { return is_member(each.second.id); }))
			for (const FeedLine &line : state->covering(target))
				hits.push_back({feed, state, line});
	return hits;
}

} // namespace

bool FeedHit::covers_port(std::uint8_t protocol, std::uint16_t port) const
{
	const auto [tcp, udp] = parse_ports(line.ports);
	return line.ports.empty() || (protocol == NW_PROTOCOL_TCP && std::ranges::count(tcp, port) != 0) ||
	       (protocol == NW_PROTOCOL_UDP && std::ranges::count(udp, port) != 0);
}

bool EnforcedFeeds::is_threat(const FeedState &state) const
{
	return !state.head.severity.empty() && !states.contains(threats_off_list);
}

policy::SetBindings EnforcedFeeds::bindings() const
{
	policy::SetBindings all{.tables = tables, .version = version};
	for (const auto &[feed, state] : states)
		all.feeds[feed] = {state->parts(), is_threat(*state),
				   std::bind_front(&FeedState::networks, state)};
	return all;
}

bool EnforcedFeeds::outdates(const policy::Resolved &active) const
{
	return (active.denies_threats && threats_changed > active.bindings_version) ||
	       std::ranges::any_of(changes, [&](const auto &each) {
		       const auto &[feed, last] = each;
		       return (last.for_destinations > active.bindings_version &&
			       active.destination_feeds.contains(feed)) ||
			      (last.for_sources > active.bindings_version &&
			       active.source_feeds.contains(feed));
	       });
}

std::vector<FeedHit> EnforcedFeeds::find(const Address &address) const
{
	const nw_set_membership membership = tables.sets_of(address);
	return hits_of(*this, address, [&](SetId set) { return nw_is_member(&membership, set); });
}

std::vector<FeedHit> EnforcedFeeds::find(std::string_view name) const
{
	const std::vector<SetId> found = tables.sets_of(name);
	return hits_of(*this, name, [&](SetId set) { return std::ranges::count(found, set) != 0; });
}

Result<> EnforcedFeeds::check_size(std::string_view feed, std::size_t network_count,
				   std::size_t name_count) const
{
	for (const auto &[other, state] : states)
		if (other != feed) {
			network_count += counts_of(*state).first;
			name_count += counts_of(*state).second;
		}
	if (network_count <= feed_network_limit_count && name_count <= name_limit_count)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text("all feeds together would have ", network_count, " networks and ", name_count,
			 " hostnames; the limits are ", feed_network_limit_count, " and ", name_limit_count));
}

std::shared_ptr<const EnforcedFeeds> FeedSets::enforced() const
{
	const std::scoped_lock lock(enforced_mutex_);
	return enforced_;
}

void FeedSets::publish(EnforcedFeeds next)
{
	std::vector<SetId> watched;
	for (const auto &[feed, state] : next.states)
		for (const auto &[key, subset] : state->subsets)
			if (next.is_threat(*state))
				watched.push_back(subset.id);
	file_.watch(watched);
	next.tables = file_.tables();
	std::unique_lock lock(enforced_mutex_);
	enforced_ = std::make_shared<const EnforcedFeeds>(std::move(next));
	lock.unlock();
	on_bindings_();
}

void FeedSets::add_words(SetId set, const SubsetChange::Items &items,
			 std::vector<SetFile::NameWord> &words) const
{
	for (const auto &[name, is_exception] : items.names)
		words.push_back(file_.word_of(set, name, is_exception));
}

Result<> FeedSets::write_all(const Lists &lists, std::int64_t now_s)
{
	EnforcedFeeds next{.version = enforced()->version + 1};
	std::vector<SetFile::NameWord> words;
	for (const auto &[feed, list] : lists) {
		FeedChange change;
		FeedState state = FeedState().after(list, now_s, change);
		for (auto &[key, subset] : state.subsets) {
			const auto id = writer_.replace(set_name(feed, key), change.at(key).added.networks);
			if (!id)
				return feed_error(feed, id.error());
			add_words(subset.id = *id, change.at(key).added, words);
		}
		next.states[feed] = std::make_shared<const FeedState>(std::move(state));
	}
	NW_TRY(file_.replace_names(words));
	for (const auto &states : {next.states, enforced()->states})
		for (const auto &[feed, state] : states)
			next.changes[feed] = {next.version, next.version};
	next.threats_changed = next.version;
	publish(std::move(next));
	if (!lists.empty())
		expect_free_memory();
	return {};
}

Result<> FeedSets::write_difference(const std::string &feed, const SharedList &list, std::int64_t now_s)
{
	EnforcedFeeds next = *enforced();
	const auto old =
		next.states.contains(feed) ? next.states.at(feed) : std::make_shared<const FeedState>();
	FeedChange change;
	FeedState state = old->after(list ? list : FeedState().list, now_s, change);
	NW_TRY(next.check_size(feed, counts_of(state).first, counts_of(state).second));
	are_sets_known_ = false;
	std::vector<SetFile::NameWord> added, removed;
	for (const auto &[key, items] : change) {
		const auto id = old->subsets.contains(key) ? old->subsets.at(key).id
							   : writer_.replace(set_name(feed, key), {});
		NW_TRY(id.and_then(
			[&](SetId) { return writer_.add(set_name(feed, key), items.added.networks); }));
		if (state.subsets.contains(key))
			state.subsets.at(key).id = *id;
		add_words(*id, items.added, added);
		add_words(*id, items.removed, removed);
		if (items.added.networks.size() + items.removed.networks.size() + added.size() +
			    removed.size() >
		    large_change_count)
			expect_free_memory();
	}
	NW_TRY(added.empty() && removed.empty() ? Result<>() : file_.change_names(added, removed));
	// A compilation also makes DNS grants and open connections follow the new names.
	next.changes[feed].for_sources = ++next.version;
	if (!added.empty() || !removed.empty() || state.parts() != old->parts())
		next.changes[feed].for_destinations = next.version;
	if (feed == threats_off_list || state.head.severity.empty() != old->head.severity.empty())
		next.threats_changed = next.version;
	if (next.is_threat(state) && state.parts() != old->parts())
		next.threats_changed = next.version;
	next.states[feed] = std::make_shared<const FeedState>(std::move(state));
	if (!list)
		next.states.erase(feed);
	publish(std::move(next));
	for (const auto &[key, items] : change)
		NW_TRY(writer_.remove(set_name(feed, key), items.removed.networks));
	are_sets_known_ = true;
	return {};
}

Result<> FeedSets::update(const Lists &lists, std::int64_t now_s)
{
	const std::scoped_lock lock(write_mutex_);
	if (!are_sets_known_)
		return write_all(lists, now_s).transform([this] { are_sets_known_ = true; });
	const auto before = enforced();
	std::vector<std::pair<std::string, SharedList>>
		changed; // A deleted feed comes first, which frees its space.
	for (const auto &[feed, state] : before->states)
		if (!lists.contains(feed))
			changed.emplace_back(feed, nullptr);
	for (const auto &[feed, list] : lists)
		if (const auto old = before->states.find(feed); old == before->states.end() ||
								old->second->list->digest != list->digest ||
								old->second->is_outdated(now_s))
			changed.emplace_back(feed, list);
	Result<> result;
	for (const auto &[feed, list] : changed)
		if (const auto written = are_sets_known_ ? write_difference(feed, list, now_s) : Result<>();
		    !written && result)
			result = feed_error(feed, written.error());
	return result;
}

void FeedSets::erase_unused()
{
	const std::scoped_lock lock(write_mutex_);
	EnforcedFeeds next = *enforced();
	std::set<SetId> used;
	for (const auto &[feed, state] : next.states)
		for (const auto &[key, subset] : state->subsets)
			used.insert(subset.id);
	if (!are_sets_known_ ||
	    writer_.erase_unused([&](const std::string &, SetId id) { return used.contains(id); }).empty())
		return;
	std::erase_if(next.changes, [&](const auto &each) {
		return !next.states.contains(each.first) && each.second.for_sources != next.version;
	});
	publish(std::move(next));
}

} // namespace neuwerk::sets

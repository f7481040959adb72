// Loads the lists of feeds. Two states are also encoded as lists, so that data planes receive them: threat
// intelligence is disabled, and a feed is empty because its downloads have failed. A policy waits for a feed
// that has no list.
#include "features/feeds/loader.h"

#include "api/handling/settings_records.h"
#include "features/feeds/content_store.h"
#include "features/feeds/status.h"
#include "store/records/records.h"

namespace neuwerk::feeds {

namespace {

const sets::SharedList &unread_list()
{
	static const sets::SharedList list = [] {
		sets::Parts parts;
		parts[sets::head_index] = sets::Part(sets::FeedHead().json());
		return std::make_shared<const sets::List>(std::move(parts));
	}();
	return list;
}

} // namespace

Loader::Loader(state::Store &store, daemon::NamedSets &sets, const std::function<void()> &on_change)
    : store_(store), sets_(sets), changed_{std::string(sets::threats_off_list)}
{
	for (const std::string_view prefix :
	     {records::key::feed_heads, records::key::feed_statuses, records::key::threat_intel})
		watches_.push_back(store.watch(std::string(prefix),
					       [this, on_change](const std::vector<state::Change> &changes) {
						       for (const state::Change &change : changes)
							       note_change(change.key);
						       on_change();
					       }));
	for (const std::string_view prefix : {records::key::feed_heads, records::key::feed_statuses})
		for (const state::Record &each : store.list(prefix).value_or(std::vector<state::Record>()))
			note_change(each.key);
	for (const auto &[feed, list] : sets.lists(sets::ListKind::feed))
		note_change(text(records::key::feed_heads, feed));
}

void Loader::note_change(std::string_view key)
{
	const std::scoped_lock lock(mutex_);
	changed_.emplace(key.starts_with(records::key::threat_intel) ? sets::threats_off_list
								     : key.substr(key.rfind('/') + 1));
}

Result<sets::SharedList> Loader::read(const std::string &feed, const sets::SharedList &known) const
{
	if (feed == sets::threats_off_list)
		return api::read_threat_intel(store_).transform([](const api::ThreatIntel &settings) {
			return settings.is_enabled ? nullptr : std::make_shared<const sets::List>();
		});
	if (auto stored = ContentStore(store_, feed).load(known); !stored || *stored)
		return stored;
	return store_.get(text(records::key::feed_statuses, feed))
		.transform([](const std::optional<state::Record> &record) {
			const Status status = record ? Status::parse(record->value) : Status();
			return status.has_entries() || (status.error + status.hold_reason).empty()
				       ? nullptr
				       : unread_list();
		});
}

Result<> Loader::load(const std::string &feed)
{
	const std::scoped_lock loading(load_mutex_);
	return load_locked(feed);
}

bool Loader::load_unless_busy(const std::string &feed)
{
	if (const std::unique_lock loading(load_mutex_, std::try_to_lock); loading) {
		(void)load_locked(feed);
		return true;
	}
	const auto stored = ContentStore(store_, feed).head(false).value_or(std::nullopt);
	const auto enforced = sets_.feeds();
	const auto state = enforced->states.find(feed);
	return !stored ||
	       (state != enforced->states.end() && state->second->head.version == stored->version &&
		state->second->head.updated_ms == stored->updated_ms);
}

Result<> Loader::load_locked(const std::string &feed)
{
	const sets::SharedList known = sets_.lists(sets::ListKind::feed)[feed];
	const auto list = read(feed, known);
	std::unique_lock lock(mutex_);
	if (list)
		errors_.erase(feed);
	else
		errors_[feed] = list.error().what;
	lock.unlock();
	if (!list && known && known->digest == unread_list()->digest) // Its first entries are still loading.
		(void)sets_.put(sets::ListKind::feed, {{feed, nullptr}});
	return list.and_then([&](const sets::SharedList &now) {
		const bool is_same = now && known ? now->digest == known->digest : now == known;
		if (is_same)
			return Result<>();
		const auto enforced = sets_.put(sets::ListKind::feed, {{feed, now}});
		lock.lock();
		if (enforced || !now)
			refusals_.erase(feed);
		else
			refusals_[feed] = enforced.error().what;
		return enforced;
	});
}

// NamedSets retries by itself, so a refusal counts only while another version is enforced.
std::string Loader::fault_of(const std::string &feed) const
{
	std::unique_lock lock(mutex_);
	if (errors_.contains(feed))
		return errors_.at(feed);
	if (!refusals_.contains(feed))
		return {};
	const std::string refusal = refusals_.at(feed);
	lock.unlock();
	const sets::SharedList stored = sets_.lists(sets::ListKind::feed)[feed];
	const auto enforced = sets_.feeds();
	const auto state = enforced->states.find(feed);
	if (!stored || (state != enforced->states.end() && state->second->list->digest == stored->digest))
		return {};
	return "this node does not enforce its newest version: " + refusal;
}

void Loader::load_changed()
{
	std::unique_lock lock(mutex_);
	std::set<std::string> feeds = std::exchange(changed_, {});
	for (const auto &[feed, error] : errors_)
		feeds.insert(feed);
	lock.unlock();
	for (const std::string &feed : feeds)
		(void)load(feed); // NamedSets reports and retries what it cannot enforce.
}

std::map<std::string, std::string> Loader::errors() const
{
	const std::scoped_lock lock(mutex_);
	return errors_;
}

} // namespace neuwerk::feeds

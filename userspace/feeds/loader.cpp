// Also turns the setting that disables threat intelligence into a list, so that data planes get it.
#include "feeds/loader.h"

#include "api/handling/settings_records.h"
#include "feeds/content_store.h"
#include "records/records.h"

namespace neuwerk::feeds {

Loader::Loader(state::Store &store, daemon::NamedSets &sets, const std::function<void()> &on_change)
    : store_(store), sets_(sets), changed_{std::string(sets::threats_off_list)}
{
	for (const std::string_view prefix : {records::key::feed_heads, records::key::threat_intel})
		watches_.push_back(store.watch(std::string(prefix),
					       [this, on_change](const std::vector<state::Change> &changes) {
						       for (const state::Change &change : changes)
							       note_change(change.key);
						       on_change();
					       }));
	for (const state::Record &head :
	     store.list(records::key::feed_heads).value_or(std::vector<state::Record>()))
		note_change(head.key);
	for (const auto &[feed, list] : sets.lists(sets::ListKind::feed))
		note_change(text(records::key::feed_heads, feed));
}

void Loader::note_change(std::string_view key)
{
	const std::scoped_lock lock(mutex_);
	changed_.emplace(key.starts_with(records::key::feed_heads)
				 ? key.substr(records::key::feed_heads.size())
				 : sets::threats_off_list);
}

Result<sets::SharedList> Loader::read(const std::string &feed, const sets::SharedList &known) const
{
	if (feed != sets::threats_off_list)
		return ContentStore(store_, feed).load(known);
	return api::read_threat_intel(store_).map([](const api::ThreatIntel &settings) {
		return settings.is_enabled ? nullptr : std::make_shared<const sets::List>();
	});
}

Result<> Loader::load(const std::string &feed)
{
	const std::scoped_lock loading(load_mutex_);
	const sets::SharedList known = sets_.lists(sets::ListKind::feed)[feed];
	const auto list = read(feed, known);
	std::unique_lock lock(mutex_);
	if (list)
		errors_.erase(feed);
	else
		errors_[feed] = list.error().what;
	lock.unlock();
	return list.and_then([&](const sets::SharedList &now) {
		const bool is_same = now && known ? now->digest == known->digest : now == known;
		return is_same ? Result<>() : sets_.put(sets::ListKind::feed, {{feed, now}});
	});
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

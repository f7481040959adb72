// Tracks which revocations the store lacks. Every member does so, so that the next leader can write them.
#include "features/sessions/revocations.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t stored_at_once_count = 256;

std::string store_key_of(const Restriction &revocation)
{
	return text(records::key::revocations, revocation.topic == topic::token ? "token/" : "user/",
		    revocation.subject);
}

std::optional<Restriction> revocation_of(const std::string &key, const std::string &value)
{
	const auto fields = json_fields::object_of(value);
	const std::string name = key.substr(records::key::revocations.size());
	const bool is_token = name.starts_with("token/");
	if (!fields || (!is_token && !name.starts_with("user/")))
		return std::nullopt;
	Restriction read = read_event(
		{std::string(is_token ? topic::token : topic::user), name.substr(name.find('/') + 1), value});
	read.since_ms = json_fields::integer_member(*fields, "since_ms").value_or(0);
	read.is_stored = true;
	return read;
}

state::Operation put_of(const Restriction &revocation)
{
	auto fields = json_fields::object_of(to_payload(revocation)).value_or(boost::json::object());
	fields["since_ms"] = revocation.since_ms;
	return state::put(store_key_of(revocation), boost::json::serialize(fields));
}

std::vector<state::Operation> erasures_of_ended(const state::Store &store, std::int64_t now_ms)
{
	std::vector<state::Operation> erasures;
	for (const state::Record &record :
	     store.list(records::key::revocations).value_or(std::vector<state::Record>()))
		if (const auto read = revocation_of(record.key, record.value);
		    read && read->kept_until_ms() < now_ms && erasures.size() < stored_at_once_count)
			erasures.insert(erasures.end(), {state::require(record.key, record.revision),
							 state::erase(record.key)});
	return erasures;
}

} // namespace

Revocations::Revocations(EventLog &log) : log_(log)
{
	log.add_kind(token_kind, this);
	log.add_kind(user_kind, this);
	log.add_kind(session_kind); // A session ends before its event expires, so it needs no record.
}

void Revocations::follow(state::Store &store, bool has_fabric)
{
	watch_ = store.watch(std::string(records::key::revocations),
			     [this](const std::vector<state::Change> &changes) {
				     for (const state::Change &change : changes)
					     merge_record(change.key, change.value.value_or(""));
			     });
	for (const state::Record &record :
	     store.list(records::key::revocations).value_or(std::vector<state::Record>()))
		if (auto revocation = revocation_of(record.key, record.value))
			log_.restore(std::move(*revocation));
	has_fabric_ = has_fabric;
	store_ = &store;
}

void Revocations::merge_record(const std::string &key, const std::string &value)
{
	if (auto revocation = revocation_of(key, value))
		log_.merge(std::move(*revocation));
}

void Revocations::on_change(const Restriction &merged)
{
	const std::lock_guard lock(mutex_);
	if (merged.is_stored)
		unstored_.erase({merged.topic, merged.subject});
	else
		unstored_.emplace(merged.topic, merged.subject);
	stored_.notify_all();
}

bool Revocations::has_work() const
{
	const std::lock_guard lock(mutex_);
	return !unstored_.empty();
}

bool Revocations::await_stored(const Restriction &revocation)
{
	std::unique_lock lock(mutex_);
	return stored_.wait_for(lock, EventLog::flush_timeout, [&] {
		return !unstored_.contains({revocation.topic, revocation.subject});
	});
}

std::vector<Restriction> Revocations::next_unstored(const Restrictions &all, bool is_hourly_sweep)
{
	const std::lock_guard lock(mutex_);
	if (is_hourly_sweep)
		std::erase_if(unstored_, [&](const auto &key) { return !all.find(key.first, key.second); });
	std::vector<Restriction> pending;
	for (auto key = unstored_.begin(); key != unstored_.end() && pending.size() < stored_at_once_count;
	     ++key)
		if (const Restriction *found = all.find(key->first, key->second))
			pending.push_back(*found);
	return pending;
}

void Revocations::replicate(bool is_hourly_sweep)
{
	const auto pending =
		log_.read([&](const Restrictions &all) { return next_unstored(all, is_hourly_sweep); });
	state::Store *store = store_;
	if (!store)
		return;
	if (const auto status = store->status(); status.role != consensus::Role::leader) {
		if (!has_fabric_ && status.leader != 0)
			propose_as_follower(*store, pending);
		return;
	}
	std::vector<state::Operation> puts;
	std::ranges::transform(pending, std::back_inserter(puts), put_of);
	for (const auto &operations : {puts, is_hourly_sweep ? erasures_of_ended(*store, log_.safe_now_ms())
							     : std::vector<state::Operation>()})
		if (!operations.empty())
			store->write({operations, "neuwerkd"}, [](const auto &) {});
}

// A follower's records can be stale. The precondition keeps it from shortening a newer revocation.
void Revocations::propose_as_follower(state::Store &store, const std::vector<Restriction> &revocations)
{
	std::vector<state::Operation> operations;
	for (const Restriction &revocation : revocations) {
		const std::string key = store_key_of(revocation);
		const auto record = store.get(key).value_or(std::nullopt);
		if (record)
			merge_record(key, record->value);
		log_.read([&](const Restrictions &all) {
			if (const Restriction *merged = all.find(revocation.topic, revocation.subject))
				operations.insert(operations.end(),
						  {state::require(key, record ? record->revision : 0),
						   put_of(*merged)});
		});
	}
	if (!operations.empty())
		store.write({operations, "neuwerkd"}, [](const auto &) {});
}

} // namespace neuwerk::daemon

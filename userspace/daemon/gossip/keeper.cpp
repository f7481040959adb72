// The thread sleeps while no block is remembered and nothing waits for the disk or the Store.
#include "daemon/gossip/keeper.h"

#include "base/json_fields.h"
#include "base/log.h"
#include "base/text.h"
#include "records/records.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration retry_period = 1s, sweep_period = 1h, settling_limit = 5s;
constexpr Duration blocks_period = 5s; // exemptions and the wall clock change unannounced
constexpr std::size_t unsaved_limit_count = 4 * Journal::event_limit_count;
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

Keeper::Keeper(Parts parts) : parts_(std::move(parts)), journal_(parts_.directory)
{
	auto saved = journal_.restrictions(parts_.now_ms());
	note(disk_fault_, saved.map([](const auto &) {}),
	     "blocks and revocations of before this start are unknown");
	for (Restriction &restriction : saved.value_or(std::vector<Restriction>()))
		take_of_before(std::move(restriction));
	unsaved_ = {};
	are_blocks_new_ = saved.has_value(); // also none: what only XDP knows of, nobody could lift
	enforce();
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void Keeper::follow(state::Store &store, bool has_fabric)
{
	watch_ = store.watch(std::string(records::key::revocations),
			     [this](const std::vector<state::Change> &changes) {
				     for (const state::Change &change : changes)
					     take_record(change.key, change.value.value_or(""));
			     });
	for (const state::Record &record :
	     store.list(records::key::revocations).value_or(std::vector<state::Record>()))
		if (auto revocation = revocation_of(record.key, record.value)) {
			const std::lock_guard lock(mutex_);
			take_of_before(std::move(*revocation));
		}
	const std::lock_guard lock(mutex_);
	store_ = &store;
	has_fabric_ = has_fabric;
}

void Keeper::stop()
{
	watch_.reset();
	thread_ = {};
}

// A clock that was set ahead must not end a revocation for good: what is forgotten goes by a time that runs
// no faster than this process, from the last thing that it knows to have happened.
std::int64_t Keeper::surely_passed_ms() const
{
	return std::min(parts_.now_ms(), start_ms_.value_or(clock_at_start_ms_) + uptime_ms());
}

std::int64_t Keeper::uptime_ms() const
{
	return (parts_.steady_now() - started_) / 1ms;
}

void Keeper::take_of_before(Restriction saved)
{
	start_ms_ = std::max(start_ms_.value_or(0), saved.since_ms);
	take(std::move(saved));
}

bool Keeper::take(Restriction heard)
{
	if (restrictions_.is_full(heard.topic) && surely_passed_ms() + retention_ms < parts_.now_ms()) {
		start_ms_ = parts_.now_ms() - uptime_ms(); // there is no room for doubt
		restrictions_.forget_old(surely_passed_ms());
	}
	const Restriction *held = restrictions_.merge(std::move(heard), surely_passed_ms());
	if (!held)
		return false;
	const std::pair key(held->topic, held->subject);
	if (held->stamp != 0) // an event's: what comes from the Store is there at the next start
		unsaved_.restrictions[key] = *held;
	if (held->topic == topic::block)
		are_blocks_new_ = true;
	else if (held->is_stored)
		unstored_.erase(key);
	else if (held->topic != topic::session)
		unstored_.insert(key);
	return true;
}

void Keeper::take_record(const std::string &key, const std::string &value)
{
	auto revocation = revocation_of(key, value);
	const std::lock_guard lock(mutex_);
	if (revocation)
		take(std::move(*revocation));
	changed_.notify_all();
}

bool Keeper::hear(const std::string &fabric, const fabric::Event &event)
{
	Restriction heard = read_event(event);
	const std::lock_guard lock(mutex_);
	if (!fabric.empty() && unsaved_.events.size() < unsaved_limit_count)
		unsaved_.events.emplace_back(fabric, event);
	heard_count_++;
	changed_.notify_all();
	return take(std::move(heard));
}

std::vector<std::string> Keeper::settle()
{
	std::unique_lock lock(mutex_);
	if (!changed_.wait_for(lock, settling_limit,
			       [this, heard = heard_count_] { return settled_count_ >= heard; }))
		return {"it is not on the disk of this node yet: that is slow"};
	lock.unlock();
	return faults();
}

bool Keeper::await_stored(const Restriction &revocation)
{
	std::unique_lock lock(mutex_);
	return changed_.wait_for(lock, settling_limit, [&] {
		return !unstored_.contains({revocation.topic, revocation.subject});
	});
}

std::vector<std::string> Keeper::faults() const
{
	const std::lock_guard lock(mutex_);
	std::vector<std::string> found{xdp_fault_, disk_fault_};
	std::erase(found, "");
	return found;
}

std::vector<std::string> Keeper::records(const std::string &fabric)
{
	const std::lock_guard lock(journal_mutex_);
	auto found = journal_.records(fabric, parts_.now_ms());
	if (!found)
		log::warning(found.error().what);
	return std::move(found).value_or(std::vector<std::string>());
}

void Keeper::note(std::string &fault, const Result<> &outcome, std::string_view consequence)
{
	const std::string now = outcome ? "" : text(consequence, ": ", outcome.error().what);
	const std::lock_guard lock(mutex_);
	if (std::exchange(fault, now) != now && !now.empty())
		log::warning(now);
}

void Keeper::run(const std::stop_token &stop)
{
	while (!stop.stop_requested()) {
		std::unique_lock lock(mutex_);
		const bool is_busy =
			has_blocks_ || are_blocks_new_ || !unsaved_.is_empty() || !unstored_.empty();
		changed_.wait_for(lock, stop, is_busy ? retry_period : sweep_period,
				  [this] { return heard_count_ != settled_count_; });
		const std::uint64_t heard = heard_count_;
		lock.unlock();
		enforce();
		save();
		tell_store();
		lock.lock();
		settled_count_ = heard;
		changed_.notify_all();
	}
}

void Keeper::enforce()
{
	const Instant now = std::chrono::steady_clock::now();
	const std::int64_t now_ms = parts_.now_ms();
	std::unique_lock lock(mutex_);
	if (!std::exchange(are_blocks_new_, false) && (!has_blocks_ || now < blocks_due_))
		return;
	auto blocks = restrictions_.all_in_force(topic::block, now_ms);
	const bool has_any = restrictions_.remembers_any(topic::block); // the clock may be set back
	lock.unlock();
	const auto exemptions = blocks.empty() ? std::vector<Exemption>() : parts_.exemptions();
	const auto written = parts_.set_blocks(block_table(std::move(blocks), exemptions, now_ms));
	note(xdp_fault_, written, "blocks are not enforced");
	blocks_due_ = written ? now + blocks_period : now;
	lock.lock();
	has_blocks_ = has_any || !written;
}

void Keeper::save()
{
	std::unique_lock lock(mutex_);
	Journal::Batch batch = std::exchange(unsaved_, {});
	const std::int64_t passed_ms = surely_passed_ms();
	lock.unlock();
	if (batch.is_empty())
		return;
	const std::lock_guard journal_lock(journal_mutex_);
	const auto written = journal_.write(batch, passed_ms);
	note(disk_fault_, written,
	     "blocks and revocations are enforced, but this node loses them when it restarts");
	if (written)
		return;
	lock.lock();
	unsaved_.restrictions.merge(batch.restrictions); // what came meanwhile is newer
	batch.events.resize(std::min(batch.events.size(), unsaved_limit_count - unsaved_.events.size()));
	std::ranges::move(batch.events, std::back_inserter(unsaved_.events));
}

// Every member remembers what the Store lacks, so whoever leads next writes it.
void Keeper::tell_store()
{
	const Instant now = parts_.steady_now();
	const bool sweeps = now >= sweep_due_;
	std::vector<Restriction> pending;
	std::unique_lock lock(mutex_);
	const std::int64_t now_ms = surely_passed_ms();
	if (sweeps) {
		sweep_due_ = now + sweep_period;
		restrictions_.forget_old(now_ms);
		std::erase_if(unstored_,
			      [this](const auto &key) { return !restrictions_.find(key.first, key.second); });
	}
	for (auto key = unstored_.begin(); key != unstored_.end() && pending.size() < stored_at_once_count;
	     ++key)
		pending.push_back(*restrictions_.find(key->first, key->second));
	state::Store *store = store_;
	const bool has_fabric = has_fabric_;
	lock.unlock();
	if (!store)
		return;
	if (const auto status = store->status(); status.role != consensus::Role::leader) {
		if (!has_fabric && status.leader != 0)
			propose_as_follower(*store, pending);
		return;
	}
	std::vector<state::Operation> puts;
	std::ranges::transform(pending, std::back_inserter(puts), put_of);
	for (const auto &operations :
	     {puts, sweeps ? erasures_of_ended(*store, now_ms) : std::vector<state::Operation>()})
		if (!operations.empty())
			store->write({operations, "neuwerkd"}, [](const auto &) {});
}

// A follower's records can be stale. The precondition keeps it from shortening a newer revocation.
void Keeper::propose_as_follower(state::Store &store, const std::vector<Restriction> &revocations)
{
	std::vector<state::Operation> operations;
	for (const Restriction &revocation : revocations) {
		const std::string key = store_key_of(revocation);
		const auto record = store.get(key).value_or(std::nullopt);
		if (record)
			take_record(key, record->value);
		const std::lock_guard lock(mutex_);
		if (const Restriction *merged = restrictions_.find(revocation.topic, revocation.subject))
			operations.insert(
				operations.end(),
				{state::require(key, record ? record->revision : 0), put_of(*merged)});
	}
	if (!operations.empty())
		store.write({operations, "neuwerkd"}, [](const auto &) {});
}

} // namespace neuwerk::daemon

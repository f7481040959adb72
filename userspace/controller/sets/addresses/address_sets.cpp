// Connects the set store to the datapath, a timer and the metrics page.
#include "controller/sets/addresses/address_sets.h"

#include "base/log.h"
#include "controller/component/metrics_page.h"
#include "controller/config/config.h"
#include "dataplane/corridor.h"

namespace neuwerk::daemon {

Result<> AddressSets::start(Phase phase)
{
	if (phase != Phase::restore)
		return {};
	const std::lock_guard lock(mutex_);
	dataplane::SetMemory *pinned = context_.enforcer.shared_memory().address_sets;
	if (pinned)
		file_status_ =
			sets::SetFile::open(context_.config.paths.run).transform([this](sets::SetFile file) {
				file_ = std::move(file);
			});
	store_.emplace(memory_.emplace(pinned ? *pinned : heap_, file_), context_.clock);
	(void)memory_->start_copying(); // change_shared() tries again.
	update_metrics();
	context_.loop.every(expiry_period, [this] { remove_expired(); });
	return {};
}

Result<> AddressSets::change(const std::function<Result<>(address_sets::SetStore &)> &change)
{
	const std::lock_guard lock(mutex_);
	if (!store_)
		return fail(ErrorKind::unavailable, "address sets: neuwerkd is starting");
	Result<> result = change(*store_);
	update_metrics();
	return result;
}

Result<> AddressSets::change_shared(const std::function<Result<>(address_sets::SetStore &)> &change)
{
	return this->change([&](address_sets::SetStore &store) {
		return file_status_.and_then([&] { return memory_->start_copying(); }).and_then([&] {
			return change(store);
		});
	});
}

bool AddressSets::contains(std::string_view set, const Address &address)
{
	const std::lock_guard lock(mutex_);
	return store_ && std::ranges::count(store_->lookup(address), set, &address_sets::Match::set) != 0;
}

// The control thread skips a round rather than wait for a large change.
void AddressSets::remove_expired()
{
	const std::unique_lock lock(mutex_, std::try_to_lock);
	if (!lock)
		return;
	const Result<> removed = store_->remove_expired();
	if (!std::exchange(has_expiry_failed_, !removed) && !removed)
		log::warning("cannot remove expired entries: " + removed.error().what);
	update_metrics();
}

void AddressSets::update_metrics()
{
	const std::lock_guard lock(metrics_mutex_);
	sets_ = store_->list();
	table_bytes_ = store_->table_bytes();
}

void AddressSets::add_metrics(MetricsPage &page) const
{
	const std::lock_guard lock(metrics_mutex_);
	page.family("address_set_entries", MetricType::gauge,
		    "Prefixes in an address set, exceptions included");
	for (const address_sets::SetInfo &set : sets_)
		page.add(static_cast<double>(set.entry_count), {{"set", set.name}});
	page.gauge("address_set_table_bytes", static_cast<double>(table_bytes_),
		   "Size of the lookup table of all address sets");
}

} // namespace neuwerk::daemon

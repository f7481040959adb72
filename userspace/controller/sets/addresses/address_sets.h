// Shares the node's address sets between their producers, and removes entries when they expire.
#pragma once

#include "controller/sets/addresses/mirrored_memory.h"
#include "controller/sets/addresses/set_store.h"
#include "controller/component/context.h"

#include <mutex>

namespace neuwerk::daemon {

class AddressSets final : public Component {
public:
	static constexpr Duration expiry_period = std::chrono::seconds(1);

	explicit AddressSets(Context &context) : context_(context) {}

	Result<> start(Phase phase) override;
	void add_metrics(MetricsPage &page) const override;

	// Runs `change` under the lock. Call it from any thread, in or after the phase `restore`.
	[[nodiscard]] Result<> change(const std::function<Result<>(address_sets::SetStore &)> &change);
	// Returns whether packets find the address in this set. Safe from every thread.
	[[nodiscard]] bool contains(std::string_view set, const Address &address);
	// The same for the sets that a policy can refer to, which user space must be able to read.
	[[nodiscard]] Result<> change_shared(const std::function<Result<>(address_sets::SetStore &)> &change);
	// Valid in and after the phase `restore`. This component writes its nodes, and NamedSets its names.
	[[nodiscard]] sets::SetFile &file()
	{
		return file_;
	}

private:
	void remove_expired();
	void update_metrics();

	Context &context_;
	address_sets::HeapMemory heap_;
	sets::SetFile file_ = sets::SetFile::in_memory(); // private on a node without data ports
	Result<> file_status_;
	std::mutex mutex_;
	std::optional<address_sets::MirroredMemory> memory_;
	std::optional<address_sets::SetStore> store_;
	bool has_expiry_failed_ = false;

	mutable std::mutex metrics_mutex_; // A scrape does not wait for a large change.
	std::vector<address_sets::SetInfo> sets_;
	std::size_t table_bytes_ = 0;
};

} // namespace neuwerk::daemon

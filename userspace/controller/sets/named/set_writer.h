// Describes how feeds and selectors reach the address sets, and erases the sets that they no longer need.
#pragma once

#include "controller/sets/addresses/set_store.h"
#include "base/networks.h"
#include "policy/sets/tables/set_tables.h"

#include <functional>

namespace neuwerk::sets {

// Not thread-safe. Each producer has one, with its own prefix.
class SetWriter {
public:
	// A set may belong to a policy that is compiled but not active yet.
	static constexpr Duration unused_timeout = std::chrono::seconds(60);
	// Other producers wait for the lock, so a large change is made in steps.
	static constexpr std::size_t step_count = 16'384;

	using Change = std::function<Result<>(address_sets::SetStore &)>;
	SetWriter(std::string prefix, std::function<Result<>(const Change &)> locked, const Clock &clock)
	    : prefix_(std::move(prefix)), locked_(std::move(locked)), clock_(clock)
	{
	}

	// Creates the set if necessary, and returns its id.
	[[nodiscard]] Result<SetId> replace(const std::string &name, std::span<const Network> content);
	[[nodiscard]] Result<> add(const std::string &name, std::span<const Network> networks);
	[[nodiscard]] Result<> remove(const std::string &name, std::span<const Network> networks);
	// Erases the sets with this prefix that no call has found in use for unused_timeout, and returns
	// their names.
	std::vector<std::string>
	erase_unused(const std::function<bool(const std::string &name, SetId id)> &is_used);
	void mark_used(const std::string &name)
	{
		unused_since_.erase(name);
	}

private:
	[[nodiscard]] Result<> update(const std::string &name, std::span<const Network> networks, bool adds);

	const std::string prefix_;
	const std::function<Result<>(const Change &)> locked_;
	const Clock &clock_;
	std::map<std::string, Instant> unused_since_;
};

} // namespace neuwerk::sets

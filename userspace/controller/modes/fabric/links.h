// Holds one Link for each configured fabric, and the replicated maps that components have declared.
#pragma once

#include "controller/modes/fabric/link.h"

#include <atomic>

namespace neuwerk::daemon {

// Safe from every thread, except add_map(), add_seed_source(), start() and stop().
class Links {
public:
	// Declares a map before start(). An empty fabric name declares nothing. `on_entry` receives the
	// values that other members write. It runs on the fabric's thread, so it must be quick and must not
	// call a Link.
	void add_map(const std::string &fabric, fabric::MapSettings map, DeclaredMap::OnEntry on_entry = {});
	// Call it before start(). The source runs on the link's thread.
	void add_seed_source(const std::string &fabric, SeedSource source);

	// Waits briefly for the first attempt to join each fabric.
	void start(const std::vector<FabricConfig> &fabrics, const Link::Options &options);
	void stop();
	[[nodiscard]] bool is_started() const
	{
		return is_started_;
	}

	// There are no links before start(). A link lives as long as this object.
	[[nodiscard]] std::span<const std::unique_ptr<Link>> all() const;
	[[nodiscard]] Result<Link *> find(const std::string &fabric) const; // fails with not_found
	// Runs Link::call() on the link of that fabric.
	template <typename Task>
	std::invoke_result_t<Task, fabric::Fabric &> call(const std::string &fabric, const Task &task) const
	{
		const auto link = NW_TRY(find(fabric));
		return link->call(task);
	}

	// After start(), the links fetch the events and entries that this node has missed.
	[[nodiscard]] bool is_catching_up() const;
	void await_catching_up() const;
	void cancel_catching_up()
	{
		is_caught_up_ = true;
	}

private:
	std::map<std::string, std::vector<DeclaredMap>> maps_; // by fabric
	std::map<std::string, SeedSource> seed_sources_;       // by fabric
	Instant catch_up_deadline_;
	std::atomic<bool> is_started_ = false;
	mutable std::atomic<bool> is_caught_up_ = false;
	std::vector<std::unique_ptr<Link>> links_;
};

} // namespace neuwerk::daemon

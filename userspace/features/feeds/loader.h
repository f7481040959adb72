// Hands the stored entries of feeds to NamedSets whenever their records change.
#pragma once

#include "controller/sets/named/named_sets.h"
#include "store/state/state.h"

namespace neuwerk::feeds {

// Safe from every thread.
class Loader {
public:
	// `on_change` runs on the store's thread, and should have load_changed() called soon.
	Loader(state::Store &store, daemon::NamedSets &sets, const std::function<void()> &on_change);

	// A feed whose records cannot be read keeps its entries.
	[[nodiscard]] Result<> load(const std::string &feed);
	// Does not wait for another load. Returns false if the stored version is still to be loaded.
	[[nodiscard]] bool load_unless_busy(const std::string &feed);
	void load_changed();                                             // and those that have failed
	[[nodiscard]] std::map<std::string, std::string> errors() const; // by feed
	// Returns why this node does not enforce the stored version of a feed, or an empty text.
	[[nodiscard]] std::string fault_of(const std::string &feed) const;

private:
	[[nodiscard]] Result<> load_locked(const std::string &feed);
	void note_change(std::string_view key);
	[[nodiscard]] Result<sets::SharedList> read(const std::string &feed,
						    const sets::SharedList &known) const;

	state::Store &store_;
	daemon::NamedSets &sets_;
	std::mutex load_mutex_;
	mutable std::mutex mutex_; // for the next three members
	std::set<std::string> changed_;
	std::map<std::string, std::string> errors_, refusals_; // of the store, and of NamedSets
	std::vector<std::shared_ptr<state::Store::Watch>> watches_;
};

} // namespace neuwerk::feeds

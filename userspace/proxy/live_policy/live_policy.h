// Selects the rules of a connection from the policy and the grants that XDP uses at this moment.
//
// Everything comes from the pinned maps, so the proxy keeps working while neuwerkd is down.
#pragma once

#include "dataplane/flows/tracker.h"
#include "policy/inspection/inspection.h"

#include <mutex>

namespace neuwerk::inspection {

// Safe from every thread.
class LivePolicy {
public:
	// Only `config`, `active`, `nodes`, `decisions`, `grants` and `sets` of the memory
	// are read.
	LivePolicy(dataplane::DataplaneMemory memory, TrustAnchors system);

	// A selection of another generation is out of date. 0 means that no policy is loaded.
	[[nodiscard]] std::uint32_t generation() const;
	// So is one from before a change of this number.
	[[nodiscard]] std::uint32_t sets_version() const;
	// With `is_granted`, the address is known to belong to the name, and a rule with hosts needs no
	// grant. Pass Selection::is_granted() for an open connection, so that an expired grant does not end
	// it.
	[[nodiscard]] Selection select(const Connection &connection, bool is_granted = false) const;
	void set_anchors(TrustAnchors system); // for later selections

private:
	[[nodiscard]] std::shared_ptr<const Rules> rules_of(std::uint32_t generation) const;

	dataplane::DataplaneMemory memory_;
	mutable std::mutex mutex_; // for the members below
	TrustAnchors system_;
	mutable std::shared_ptr<const Rules> rules_;
	mutable std::string image_; // of rules_
	mutable std::uint32_t rules_generation_ = 0;
};

} // namespace neuwerk::inspection

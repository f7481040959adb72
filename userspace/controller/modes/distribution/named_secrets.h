// Offers the data planes only the secrets that their policies name.
#pragma once

#include "cluster/distribution/distribution.h"
#include "controller/modes/distribution/fleet_records.h"

namespace neuwerk::daemon {

// set_stored() is safe from every thread. The other functions belong to the publisher's thread.
class NamedSecrets {
public:
	// A secret stays for this long after its rule has gone, so that a data plane gets the new policy
	// first.
	static constexpr Duration withdrawal_delay = std::chrono::seconds(3);

	NamedSecrets(const FleetRecords &records, distribution::Distributor &distributor)
	    : records_(records), distributor_(distributor)
	{
	}

	void set_stored(const v1::InjectedSecrets &secrets);
	// Call it before these revisions are offered.
	[[nodiscard]] Result<> set_revisions(const std::vector<std::uint64_t> &revisions, Instant now);
	void tick(Instant now);

private:
	void offer(); // under the mutex

	const FleetRecords &records_;
	distribution::Distributor &distributor_;
	std::vector<std::uint64_t> revisions_;
	std::set<std::string> needed_;
	Instant withdrawal_due_ = Instant::max();

	std::mutex mutex_; // for the next two; nothing is offered until both are known
	std::optional<v1::InjectedSecrets> stored_;
	std::optional<std::set<std::string>> named_;
};

} // namespace neuwerk::daemon

// Tracks the transports by which each member is reachable. Members publish them in a replicated map, keyed by
// endpoint.
//
// The entries are unsigned. A wrong entry can prevent delivery, but cannot expose the content of frames.
#pragma once

#include "cluster/fabric/sockets/sockets.h"

#include <map>

namespace neuwerk::fabric {

class TransportDirectory {
public:
	static constexpr std::string_view map_name = "gates";

	TransportDirectory(Sockets own, const Settings &settings);

	void publish(Fabric &fabric, Instant now); // unless the map has an entry that is far from expiry
	void set_seeds(std::vector<StreamTarget> seeds)
	{
		seeds_ = std::move(seeds);
	}

	using Entry = Transports;
	// For a member without an entry, this uses its seed configuration, or else this member's transports.
	[[nodiscard]] Entry of(const Fabric &fabric, const Endpoint &member) const;
	// Returns the preferred target first.
	[[nodiscard]] std::vector<StreamTarget> to_dial(const Fabric &fabric, const Endpoint &member,
							bool is_bulk) const;

private:
	const Sockets own_;
	const std::string key_, value_;
	std::vector<StreamTarget> seeds_;
	Instant renewal_due_{};
};

} // namespace neuwerk::fabric

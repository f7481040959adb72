// By which gates a member is reached. Each says so in a replicated map, under its endpoint.
//
// Nobody signs that: a wrong entry keeps frames from arriving, but opens none.
#pragma once

#include "cluster/fabric/sockets/sockets.h"

#include <map>

namespace neuwerk::fabric {

class Gates {
public:
	static constexpr std::string_view map_name = "gates";

	Gates(Sockets own, const Settings &settings);

	void publish(Fabric &fabric, Instant now); // unless the map has it, and will for long
	void set_seeds(std::vector<Gate> seeds)
	{
		seeds_ = std::move(seeds);
	}

	using Entry = Transports;
	// Of a member that has said nothing: as a seed is configured, else like this one.
	[[nodiscard]] Entry of(const Fabric &fabric, const Endpoint &member) const;
	// The best first.
	[[nodiscard]] std::vector<Gate> to_dial(const Fabric &fabric, const Endpoint &member,
						bool is_bulk) const;

private:
	const Sockets own_;
	const std::string key_, value_;
	std::vector<Gate> seeds_;
	Instant renewal_due_{};
};

} // namespace neuwerk::fabric

// Holds the bundles that a parent offers, serialised once for all its data planes.
#pragma once

#include "cluster/distribution/bundle.h"

#include <memory>
#include <set>
#include <string>

namespace neuwerk::distribution {

using Frame = std::shared_ptr<const std::string>; // a ControlMessage

// A bundle in the three forms in which it is sent.
class Payload {
public:
	explicit Payload(const Bundle &bundle);

	[[nodiscard]] const v1::Manifest &manifest() const
	{
		return manifest_;
	}
	// Omits the parts that the node has or cannot use. Returns null if it has this bundle or a newer one.
	[[nodiscard]] Frame frame_for(const v1::FleetNode &node) const;

private:
	v1::Manifest manifest_;
	Frame manifest_only_, with_document_, with_compiled_;
};

// A subset of the fleet. A node in one wave is also in every larger wave.
struct Audience {
	std::set<std::string> canaries;
	std::uint32_t percent = 100;

	[[nodiscard]] bool contains(const std::string &node_id) const
	{
		return hash_of(node_id) % 100 < percent || canaries.contains(node_id);
	}
	bool operator==(const Audience &) const = default;
};

struct Offer {
	std::shared_ptr<const Payload> newest; // null: there is no policy yet
	Audience audience = {};
	std::shared_ptr<const Payload> stable = {}; // for the others, during a roll-out

	[[nodiscard]] const Payload *payload_for(const std::string &node_id) const
	{
		return (audience.contains(node_id) ? newest : stable).get();
	}
	bool operator==(const Offer &) const = default;
};

} // namespace neuwerk::distribution

// What all parts of one fabric share: settings, host, counters, chance, and the node's signature.
#pragma once

#include "fabric/numbers.h"
#include "fabric/types.h"

#include "neuwerk/v1/fabric.pb.h"

namespace neuwerk::fabric {

namespace wire = v1::fabric;

struct Context {
	Context(Settings given, Host &its_host, Listener &its_listener);

	// `label` keeps what is signed as one thing from passing for another.
	[[nodiscard]] wire::Signed sign(std::string_view label, std::string body) const;
	[[nodiscard]] bool is_genuine(std::string_view label, const wire::Signed &message) const;

	const Settings settings;
	Host &host;
	Listener &listener;
	const NodeId node;
	Random random;
	Counters counters;
};

} // namespace neuwerk::fabric

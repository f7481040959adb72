// Holds the shared state of one fabric: settings, host, counters, the random generator and the signing key.
#pragma once

#include "cluster/fabric/numbers.h"
#include "cluster/fabric/types.h"

#include "neuwerk/v1/fabric.pb.h"

namespace neuwerk::fabric {

namespace wire = v1::fabric;

[[nodiscard]] wire::Signed sign_for(std::string_view fabric, std::string_view label, std::string body,
				    const NodeKey &key);
[[nodiscard]] bool is_genuine_in(std::string_view fabric, std::string_view label,
				 const wire::Signed &message);

struct Context {
	Context(Settings given, Host &its_host, Listener &its_listener);

	// `label` provides domain separation: a signature for one purpose is invalid for another.
	[[nodiscard]] wire::Signed sign(std::string_view label, std::string body, const NodeKey &key) const;
	[[nodiscard]] wire::Signed sign(std::string_view label, std::string body) const
	{
		return sign(label, std::move(body), settings.node_key);
	}
	[[nodiscard]] bool is_genuine(std::string_view label, const wire::Signed &message) const;

	[[nodiscard]] const NodeKey &event_key() const
	{
		return settings.event_key.public_key.empty() ? settings.node_key : settings.event_key;
	}

	const Settings settings;
	Host &host;
	Listener &listener;
	const NodeId node;
	Random random;
	Counters counters;
};

} // namespace neuwerk::fabric

// Infers the hostname of a connection from the last lookup before its start.
//
// Events arrive late, and the end of a flow or a list has its start only roughly. A flow therefore keeps the
// name that was found for the event of its start.
#pragma once

#include "base/recent_map.h"
#include "features/dns/answered_names.h"
#include "telemetry/events/hostname.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

// Safe from every thread.
class InferredNames {
public:
	static constexpr std::size_t named_flow_limit_count = 32'768;

	// The answers of all site resolvers are also stored under the unspecified address.
	void add_answer(const Address &client, bool is_site_resolver, const Address &address,
			std::string_view name, Instant time)
	{
		answers_.put(client, address, name, time);
		if (is_site_resolver)
			answers_.put({}, address, name, time);
	}

	// Returns an empty name if neither the client nor a site resolver had resolved one.
	[[nodiscard]] telemetry::Hostname name_for(const dataplane::TrafficEvent &event)
	{
		const model::Packet &packet = event.packet;
		const Flow flow{packet.source, packet.destination, packet.source_port,
				packet.destination_port, packet.protocol};
		const std::scoped_lock lock(mutex_);
		if (event.kind == NW_EVENT_flow_ended || event.kind == NW_EVENT_flow_denied)
			if (const telemetry::Hostname *known = flows_.find(flow))
				return *known;
		telemetry::Hostname name = looked_up(packet, telemetry::start_of(event));
		if (event.kind == NW_EVENT_flow_started && name.text.empty())
			flows_.erase(flow);
		else if (event.kind == NW_EVENT_flow_started)
			flows_.put(flow, name);
		return name;
	}

	[[nodiscard]] std::string latest_name(const model::Packet &packet) const
	{
		return looked_up(packet, Instant::max()).text;
	}

private:
	using Flow = std::tuple<Address, Address, std::uint16_t, std::uint16_t, std::uint8_t>;

	[[nodiscard]] telemetry::Hostname looked_up(const model::Packet &packet, Instant time) const
	{
		if (std::string name = answers_.find(packet.source, packet.destination, time); !name.empty())
			return {std::move(name), telemetry::NameSource::client_lookup};
		return {answers_.find({}, packet.destination, time), telemetry::NameSource::resolver_lookup};
	}

	AnsweredNames answers_;
	std::mutex mutex_;
	RecentMap<Flow, telemetry::Hostname> flows_{named_flow_limit_count};
};

} // namespace neuwerk::daemon

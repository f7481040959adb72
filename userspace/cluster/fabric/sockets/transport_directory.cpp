// Encodes a member's transports as text: whether it accepts UDP and TCP, its data port, and its WebSocket
// endpoint and host.
#include "cluster/fabric/sockets/transport_directory.h"

#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::fabric {

namespace {

constexpr std::chrono::hours entry_lifetime{24};

std::string value_of(const Sockets &own, bool uses_datagrams)
{
	const std::string value = text(own.bind && uses_datagrams ? 1 : 0, ' ', own.bind ? 1 : 0, ' ',
				       own.data_bind ? own.data_bind->port : 0);
	return own.websocket
		       ? text(value, ' ', format_endpoint(own.websocket->endpoint), ' ', own.websocket->host)
		       : value;
}

} // namespace

TransportDirectory::TransportDirectory(Sockets own, const Settings &settings)
    : own_(std::move(own)), key_(format_endpoint(settings.endpoint)),
      value_(value_of(own_, settings.uses_datagrams))
{
}

void TransportDirectory::publish(Fabric &fabric, Instant now)
{
	if ((now >= renewal_due_ || fabric.get(map_name, key_) != value_) &&
	    fabric.put(map_name, key_, value_, entry_lifetime))
		renewal_due_ = now + entry_lifetime / 4;
}

TransportDirectory::Entry TransportDirectory::of(const Fabric &fabric, const Endpoint &member) const
{
	Entry entry;
	if (const auto said = fabric.get(map_name, format_endpoint(member))) {
		std::string endpoint, host;
		std::istringstream(*said) >> entry.takes_datagrams >> entry.takes_tcp >> entry.data_port >>
			endpoint >> host;
		if (const auto parsed = parse_endpoint(endpoint); parsed && !host.empty())
			entry.websocket = StreamTarget{*parsed, host};
		return entry;
	}
	const auto seed = std::ranges::find(seeds_, member, &StreamTarget::endpoint);
	if (seed == seeds_.end() ? own_.bind.has_value() : seed->host.empty())
		return entry;
	return {false, false, 0,
		seed == seeds_.end() ? StreamTarget{member, format_address(member.address)} : *seed};
}

std::vector<StreamTarget> TransportDirectory::to_dial(const Fabric &fabric, const Endpoint &member,
						      bool is_bulk) const
{
	const Entry entry = of(fabric, member);
	std::vector<StreamTarget> targets;
	if (entry.takes_tcp && (own_.bind || !own_.is_strict)) {
		if (is_bulk && entry.data_port != 0)
			targets.push_back({{member.address, entry.data_port}});
		targets.push_back({member});
	}
	if (entry.websocket && (own_.websocket || !own_.is_strict))
		targets.push_back(*entry.websocket);
	return targets;
}

} // namespace neuwerk::fabric

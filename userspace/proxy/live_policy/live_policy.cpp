// Reads one bank of the maps, and reads again if the policy was swapped meanwhile.
#include "proxy/live_policy/live_policy.h"

#include "base/netlink/tables.h"
#include "dataplane/flows/external_address.h"
#include "path/exempt.h"
#include "dataplane/flows/flow_plan.h"
#include "dataplane/flows/name_condition.h"
#include "policy/model/abi_address.h"
#include "policy/model/bank_tail.h"
#include "path/inspect.h"
#include "path/line.h"
#include "policy/policy.h"

namespace neuwerk::inspection {

namespace {

using NameKind = dataplane::NameCondition::Kind;

constexpr int read_limit_count = 16; // Publishing a policy takes far longer than one selection.

NameKind kind_of(const Connection &connection)
{
	if (connection.protocol == Protocol::unreadable)
		return NameKind::unreadable;
	return connection.name.empty() ? NameKind::nameless : NameKind::named;
}

// Selects among the decisions that one packet can reach.
struct Selector {
	const dataplane::DataplaneMemory &memory;
	std::uint32_t generation;
	std::shared_ptr<const Rules> rules;
	std::vector<nw_decision> reachable;

	[[nodiscard]] Selection select(const Connection &connection, bool is_granted) const
	{
		using enum Selection::AnyResolver;
		const dataplane::NamedDestination named(memory, generation,
							model::to_abi(connection.packet.destination),
							kind_of(connection), connection.name, is_granted);
		Selection::AnyResolver use = std::ranges::any_of(reachable,
								 [](const nw_decision &each) {
									 return nw_takes_any_resolver(&each);
								 })
						     ? unused
						     : unreachable;
		const auto applies = [&](const nw_decision &decision) {
			if (named.fits(decision))
				return true;
			if (!nw_takes_any_resolver(&decision) || !named.covers(decision))
				return false;
			if (use == unused)
				use = select({connection.packet}, false).is_address_open() ? assumed
											   : needs_lookup;
			return use == assumed;
		};
		Selection selection(rules, connection, reachable, applies, generation);
		selection.any_resolver = use;
		return selection;
	}
};

} // namespace

LivePolicy::LivePolicy(dataplane::DataplaneMemory memory, TrustAnchors system)
    : memory_(std::move(memory)), system_(std::move(system))
{
}

std::uint32_t LivePolicy::generation() const
{
	return nw_load(&memory_.active->generation);
}

std::uint32_t LivePolicy::sets_version() const
{
	return nw_load(&memory_.active->sets_version);
}

std::shared_ptr<const Rules> LivePolicy::rules_of(std::uint32_t generation) const
{
	const std::scoped_lock lock(mutex_);
	if (rules_ && generation == rules_generation_)
		return rules_;
	std::string image(model::read_bank_tail(memory_.nodes, generation).tls_rules);
	if (generation != this->generation())
		return nullptr;
	if (!rules_ || image != image_) {
		rules_ = Rules::of_image(image, system_).value_or(nullptr);
		image_ = std::move(image);
	}
	rules_generation_ = generation;
	return rules_;
}

Selection LivePolicy::select(const Connection &connection, bool is_granted) const
{
	for (int i = 0; i < read_limit_count && generation() != 0; i++) {
		const std::uint32_t current = generation();
		std::shared_ptr<const Rules> rules = rules_of(current);
		if (!rules)
			continue;
		const policy::TableView tables{model::bank_of(memory_.nodes, current),
					       model::bank_of(memory_.decisions, current),
					       nw_load(&memory_.active->root[current & 1]), memory_.sets};
		const Selector selector{memory_, current, std::move(rules),
					policy::reachable_decisions(tables, connection.packet)};
		Selection selection = selector.select(connection, is_granted);
		if (current == generation())
			return selection;
	}
	return {};
}

const nw_port *LivePolicy::uplink_towards(const Address &server) const
{
	const std::span ports(memory_.config->port, memory_.config->port_count);
	const auto port = std::ranges::find(ports, netlink::routed_ifindex(server), &nw_port::ifindex);
	return port != ports.end() && port->ifindex != 0 && port->side != NW_SIDE_INSIDE ? &*port : nullptr;
}

bool LivePolicy::is_internal(const Address &server) const
{
	const nw_address address = model::to_abi(server);
	return dataplane::is_internal(memory_, generation(), address) &&
	       !(nw_is_exempt(memory_.config, &address) && uplink_towards(server));
}

void LivePolicy::set_anchors(TrustAnchors system)
{
	const std::scoped_lock lock(mutex_);
	system_ = std::move(system);
	rules_.reset();
}

Result<std::optional<Address>> LivePolicy::external_address_of(const Address &client,
							       const Address &server) const
{
	if (memory_.config->snat_mode == NW_SNAT_NONE)
		return std::nullopt;
	const std::span ports(memory_.config->port, memory_.config->port_count);
	const nw_port *routed =
		std::ranges::any_of(ports, &nw_port::foreign_externals) ? uplink_towards(server) : nullptr;
	const auto first =
		std::ranges::find_if(ports, [](const nw_port &port) { return port.side != NW_SIDE_INSIDE; });
	const auto uplink = static_cast<std::uint8_t>(routed ? routed - ports.data() : first - ports.begin());
	// Pools have only IPv4 members, so the last bytes of an IPv6 address must not select one.
	const auto index =
		dataplane::external_of(memory_, model::to_abi(client.is_ipv4() ? client : ipv4(0)), uplink);
	if (!index)
		return fail(ErrorKind::unavailable, "no SNAT address is available");
	return model::from_abi(memory_.config->external[*index]);
}

} // namespace neuwerk::inspection

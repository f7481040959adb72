// Reads one bank of the maps, and reads again if the policy was swapped meanwhile.
#include "proxy/live_policy/live_policy.h"

#include "dataplane/flows/name_condition.h"
#include "policy/model/abi_address.h"
#include "policy/model/bank_tail.h"
#include "path/grant.h"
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
	const bool is_https =
		connection.protocol == Protocol::tls && connection.packet.destination_port == NW_PORT_HTTPS;
	if (connection.name.empty())
		return is_https && !connection.awaits_hello ? NameKind::nameless_hello : NameKind::nameless;
	return is_https && connection.is_name_from_tunnel ? NameKind::tunnelled : NameKind::named;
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
		bool lacks_server_name = false;
		const auto applies = [&](const nw_decision &decision) {
			if (named.fits(decision)) {
				const bool is_refused = named.needs_server_name(decision);
				lacks_server_name |= is_refused;
				return !is_refused;
			}
			if (!nw_takes_any_resolver(&decision) || !named.covers(decision))
				return false;
			if (use == unused)
				use = select({connection.packet, Protocol::other}, false).is_address_open()
					      ? assumed
					      : needs_lookup;
			return use == assumed;
		};
		Selection selection(rules, connection, reachable, applies, generation);
		selection.any_resolver = use;
		selection.lacks_server_name = lacks_server_name;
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

void LivePolicy::set_anchors(TrustAnchors system)
{
	const std::scoped_lock lock(mutex_);
	system_ = std::move(system);
	rules_.reset();
}

} // namespace neuwerk::inspection

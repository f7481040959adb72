// Reads one bank of the maps, and reads again if the policy was swapped meanwhile.
#include "proxy/live_policy/live_policy.h"

#include "dataplane/flows/external_address.h"
#include "dataplane/flows/name_condition.h"
#include "policy/model/abi_address.h"
#include "policy/model/bank_tail.h"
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
	const nw_address destination = model::to_abi(connection.packet.destination);
	for (int i = 0; i < read_limit_count && generation() != 0; i++) {
		const std::uint32_t current = generation();
		std::shared_ptr<const Rules> rules = rules_of(current);
		if (!rules)
			continue;
		const policy::TableView tables{model::bank_of(memory_.nodes, current),
					       model::bank_of(memory_.decisions, current),
					       nw_load(&memory_.active->root[current & 1]), memory_.sets};
		const dataplane::NamedDestination named(memory_, current, destination, kind_of(connection),
							connection.name, is_granted);
		Selection selection(
			std::move(rules), connection, policy::reachable_decisions(tables, connection.packet),
			[&](const nw_decision &decision) { return named.fits(decision); }, current);
		if (current == generation())
			return selection;
	}
	return {};
}

Result<std::optional<Address>> LivePolicy::external_address_of(const Address &client) const
{
	if (memory_.config->snat_mode == NW_SNAT_NONE)
		return std::nullopt;
	// Pools have only IPv4 members, so the last bytes of an IPv6 address must not select one.
	const auto index =
		dataplane::external_of(memory_, model::to_abi(client.is_ipv4() ? client : ipv4(0)));
	if (!index)
		return fail(ErrorKind::unavailable, "no SNAT address is available");
	return model::from_abi(memory_.config->external[*index]);
}

} // namespace neuwerk::inspection

// Makes a starting gateway known to its zone, and fetches the grants that the clients already rely on.
//
// 1. The node greets each member of the zone. From then on, that member's answers wait for this node.
// 2. The node asks one member for all of its grants.
// 3. The node is ready. After `readiness_timeout` it is ready anyway, and the steps go on in the background.
#include "features/dns/zone_gateways.h"

#include "base/log.h"
#include "controller/component/context.h"
#include "controller/modes/fabric/fabric_node.h"
#include "features/dns/proxy/journal.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration readiness_timeout = 10s, late_start_pause = 500ms;
constexpr Duration greeting_timeout = 5s, greeting_pause = 20ms, response_timeout = 250ms;
constexpr Duration alone_timeout = 1s; // A seed that is up answers within this time.
constexpr Duration fetch_timeout = 5s;
constexpr std::size_t fetch_attempt_count = 2;
constexpr int status_unreachable = 502;

bool is_accepted(const std::optional<DirectMessages::Response> &response)
{
	return response &&
	       (response->status() == status_forwarding || response->status() == status_not_forwarding);
}

} // namespace

bool ZoneGateways::is_joining() const
{
	return !config_.fabric.empty() && is_forwarding_ && !is_pair_ && !has_joined_ &&
	       (!grants_ || context_.clock.now() < started_at_.load() + readiness_timeout);
}

void ZoneGateways::set_standby(bool is_standby)
{
	is_pair_ = true;
	is_forwarding_ = !is_standby;
	const std::lock_guard lock(mutex_);
	std::vector<fabric::NodeId> members;
	for (const auto &[member, peer] : peers_)
		members.push_back(member);
	// The peer may have failed. A member that still forwards says so in its response.
	for (const fabric::NodeId member : members)
		delivery_.set_forwarding(member, false, context_.clock.now());
	note_change();
	if (!members.empty())
		messages_.send(*link(), members, greeting(false));
}

DirectMessages::Message ZoneGateways::greeting(bool wants_all) const
{
	Message message;
	message.set_id(message_id_);
	message.mutable_grant_greeting()->set_is_forwarding(is_forwarding_);
	message.mutable_grant_greeting()->set_wants_all(wants_all);
	return message;
}

void ZoneGateways::join(const std::stop_token &stop)
{
	while (!link() || !link()->service()) {
		std::unique_lock lock(mutex_);
		std::condition_variable_any().wait_for(
			lock, stop, is_joining() ? greeting_pause : late_start_pause, [] { return false; });
		if (stop.stop_requested())
			return;
	}
	std::vector<fabric::NodeId> sources = greet_all(*link(), stop);
	{
		const std::lock_guard lock(mutex_);
		stop_collecting();
	}
	if (sources.empty() && (has_gateways_ || had_members_))
		log::warning("dns: no member of the zone shares its grants with this node yet");
	sources.resize(
		!context_.config.dataplane.ports.empty() ? std::min(sources.size(), fetch_attempt_count) : 0);
	const auto fetch = [&](fabric::NodeId source) {
		return stop.stop_requested() ||
		       is_accepted(
			       messages_.request(*link(), {source}, greeting(true), fetch_timeout).front());
	};
	if (!sources.empty() && std::ranges::none_of(sources, fetch))
		log::warning("dns: no member has sent its grants in time, so they arrive in the background");
	has_joined_ = true;
	const std::lock_guard lock(mutex_);
	(void)renew_lease();
}

// Returns the members whose grants this node accepts. A member answers only once it knows that this node is
// up, so the greeting is repeated. It also waits for the fabric's blocks, which a gateway must enforce too.
std::vector<fabric::NodeId> ZoneGateways::greet_all(const Link &link, const std::stop_token &stop)
{
	std::set<fabric::NodeId> greeted;
	std::vector<fabric::NodeId> sources;
	const Instant until = context_.clock.now() + greeting_timeout,
		      alone_until = had_members_ ? until : context_.clock.now() + alone_timeout;
	for (; !stop.stop_requested() && context_.clock.now() < until;
	     std::this_thread::sleep_for(greeting_pause)) {
		const Link::View view = link.view();
		std::vector<fabric::NodeId> members;
		for (const fabric::Member &member : std::span(view.members).subspan(!view.members.empty()))
			if (is_up(member) && !greeted.contains(member.node) &&
			    (member.public_key.empty() || member.zone == view.members.front().zone))
				members.push_back(member.node);
		if (members.empty() &&
		    (view.status.up_count != 0
			     ? !link.is_catching_up()
			     : !(view.is_alone || had_members_) || context_.clock.now() >= alone_until))
			break;
		const auto responses = messages_.request(link, members, greeting(false), response_timeout);
		refresh_members(link);
		for (std::size_t index = 0; index < members.size(); index++) {
			const auto &response = responses[index];
			if (!response || response->status() == status_unreachable ||
			    response->status() == status_unknown_member)
				continue;
			greeted.insert(members[index]);
			on_response(members[index], *response);
			if (is_accepted(response) && accepts(link, members[index]))
				sources.push_back(members[index]);
		}
	}
	return sources;
}

DirectMessages::Response ZoneGateways::on_greeting(const Link &link, fabric::NodeId from,
						   const Message &message)
{
	if (&link != this->link() || !grants_)
		return DirectMessages::response_of(
			fail(ErrorKind::not_found, "this node shares no grants over this fabric"));
	refresh_members(link);
	std::unique_lock lock(mutex_);
	delivery_.set_forwarding(from, message.grant_greeting().is_forwarding(), context_.clock.now());
	note_change();
	const bool is_in_zone = peers_.contains(from);
	lock.unlock();
	if (!is_in_zone)
		return DirectMessages::response_of(
			fail(ErrorKind::conflict, "this node knows no such member of its zone"));
	if (const auto sent = message.grant_greeting().wants_all() ? send_all(link, from) : Result<>(); !sent)
		return DirectMessages::response_of(std::unexpected(sent.error()));
	return own_state();
}

Result<> ZoneGateways::send_all(const Link &link, fabric::NodeId to)
{
	const names::Grants &grants = *grants_;
	std::vector<std::string> batches(1);
	grants.scan([&, now_s = grants.now_s()](const names::Grant &grant) {
		if (batches.back().size() >= names::GrantDelivery::batch_limit_bytes)
			batches.emplace_back();
		names::encode(grant.shifted(-now_s), batches.back());
	});
	const Instant until = context_.clock.now() + fetch_timeout;
	for (std::string &batch : batches) {
		Message message;
		message.mutable_grants()->set_grants(std::move(batch));
		if (!is_accepted(
			    messages_.request(link, {to}, std::move(message), until - context_.clock.now())
				    .front()))
			return fail(ErrorKind::unavailable, "the member did not confirm the grants");
	}
	return {};
}

} // namespace neuwerk::daemon

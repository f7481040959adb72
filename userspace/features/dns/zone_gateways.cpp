// Connects GrantDelivery to the fabric, and adopts the grants that other members deliver.
//
// The fabric authenticates the sender of a direct message, so these grants need no signature. Their times
// count from now, so the clocks of the members may differ.
#include "features/dns/zone_gateways.h"

#include "controller/component/context.h"
#include "controller/modes/fabric/fabric_node.h"
#include "features/dns/grant_sharing.h"
#include "features/dns/proxy/journal.h"

#include <charconv>

namespace neuwerk::daemon {

namespace {

constexpr Duration member_period = std::chrono::seconds(1);
constexpr Duration collection_timeout = std::chrono::seconds(8); // Most clients give up after 10 s.
constexpr Duration start_timeout = std::chrono::minutes(2);      // from restore() to start()

} // namespace

ZoneGateways::ZoneGateways(const Context &context, FabricNode &fabric)
    : context_(context), config_(context.config.of<DnsConfig>()), links_(fabric.links()),
      messages_(fabric.messages()),
      message_id_(messages_.add_response_handler(std::bind_front(&ZoneGateways::on_response, this))),
      is_forwarding_(!context.config.dataplane.ports.empty()),
      delivery_({std::chrono::milliseconds(config_.proxy.grant_wait_ms),
		 std::bind_front(&ZoneGateways::send, this), [this](names::Ticket ticket, bool is_confirmed) {
			 if (on_delivered_)
				 on_delivered_(ticket, is_confirmed);
		 }})
{
	if (config_.fabric.empty())
		return;
	messages_.add_handler(Message::kGrants, std::bind_front(&ZoneGateways::on_grants, this), 1);
	messages_.add_handler(Message::kGrantGreeting, std::bind_front(&ZoneGateways::on_greeting, this), 1);
}

// Queries have been waiting during a restart, and their grants must reach the members too.
void ZoneGateways::restore(const names::Grants &grants)
{
	delivered_grants_ = &grants;
	nw_slow_path *slow_path = context_.enforcer.shared_memory().slow_path;
	if (!slow_path)
		return;
	const std::lock_guard lock(mutex_);
	GrantLease &lease = lease_.emplace(slow_path->grants_current_until_ns);
	if (config_.fabric.empty() || context_.config.dns_upstreams.empty() || is_pair_ ||
	    config_.proxy.grant_wait_ms == 0)
		lease.release();
	had_members_ = lease.is_limited();
	if (!had_members_)
		return;
	collects_until_ = context_.clock.now() + start_timeout;
	delivery_.set_collecting(true, context_.clock.now());
	note_change();
}

void ZoneGateways::stop_collecting()
{
	collects_until_ = std::min(collects_until_.load(), context_.clock.now());
	delivery_.set_collecting(false, context_.clock.now());
	note_change();
}

Instant ZoneGateways::renew_lease()
{
	if (!lease_ || is_pair_)
		return Instant::max();
	if (!has_gateways_ && !(is_joining() && lease_->is_limited())) {
		lease_->release();
		return Instant::max();
	}
	const Instant now = context_.clock.now();
	if (has_joined_)
		messages_.post_like_request(*link(), Message::kGrants, [this, now] { finish_renewal(now); });
	else
		lease_->end();
	return now + GrantLease::renewal_period;
}

// A renewal passes the same threads as a grant, so the lease ends if one of them falls behind.
void ZoneGateways::finish_renewal(Instant begun_at)
{
	const std::lock_guard lock(mutex_);
	if (lease_ && has_gateways_)
		lease_->renew(begun_at, context_.clock.now());
}

void ZoneGateways::start(names::Grants &grants)
{
	if (config_.fabric.empty())
		return;
	started_at_ = context_.clock.now();
	if (had_members_) // Loading the kernel program may have taken seconds.
		collects_until_ = started_at_.load() + collection_timeout;
	grants_ = &grants;
	timer_thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
	join_thread_ = std::jthread([this](const std::stop_token &stop) { join(stop); });
}

void ZoneGateways::stop()
{
	join_thread_ = {};
	timer_thread_ = {};
	const std::lock_guard lock(mutex_);
	if (lease_ && lease_->is_limited())
		lease_->end();
	lease_.reset();
}

Link *ZoneGateways::link() const
{
	return links_.is_started() ? links_.find(config_.fabric).value_or(nullptr) : nullptr;
}

void ZoneGateways::run(const std::stop_token &stop)
{
	for (Instant refresh_due{}; !stop.stop_requested();) {
		if (context_.clock.now() >= refresh_due) {
			refresh_due = context_.clock.now() + member_period;
			if (const Link *found = link())
				refresh_members(*found);
		}
		std::unique_lock lock(mutex_);
		if (context_.clock.now() >= collects_until_.load())
			stop_collecting();
		if (const Instant now = context_.clock.now(); wake_at_ != Instant() && now > wake_at_)
			delivery_.postpone(now - wake_at_, now);
		delivery_.tick(context_.clock.now());
		note_change();
		wake_at_ = std::min({refresh_due, renew_lease(), delivery_.deadline()});
		changed_.wait_for(lock, stop, wake_at_ - context_.clock.now(),
				  [this] { return delivery_.deadline() < wake_at_; });
	}
}

void ZoneGateways::note_change()
{
	has_gateways_ = delivery_.has_receivers();
	if (delivery_.deadline() < wake_at_)
		changed_.notify_one();
}

// Only this function changes peers_, so it may read them without mutex_.
void ZoneGateways::refresh_members(const Link &link)
{
	const std::lock_guard refresh_lock(refresh_mutex_);
	const std::vector<fabric::Member> members = link.members();
	std::map<fabric::NodeId, Peer> peers;
	names::GrantDelivery::Generations generations;
	for (const fabric::Member &member : members) {
		if (&member == members.data() || !is_up(member) || member.public_key.empty() ||
		    member.zone != members.front().zone)
			continue;
		const auto known = peers_.find(member.node); // The check of a warrant is expensive.
		const bool was_trusted = known != peers_.end() && known->second.is_trusted &&
					 known->second.about == member.about;
		peers[member.node] = {member.name, member.about, about_of(member).signer(),
				      was_trusted || link.trust().trusts(member)};
		if (config_.proxy.grant_wait_ms != 0)
			generations[member.node] = member.generation;
	}
	const std::lock_guard lock(mutex_);
	peers_ = std::move(peers);
	delivery_.set_members(generations, context_.clock.now());
	note_change();
}

names::Ticket ZoneGateways::deliver(std::span<const names::Grant> grants)
{
	std::string encoded;
	for (const names::Grant &grant : grants)
		names::encode(grant.shifted(-delivered_grants_->now_s()), encoded);
	const std::lock_guard lock(mutex_);
	const names::Ticket ticket = encoded.empty() ? 0 : delivery_.add(encoded, context_.clock.now());
	note_change();
	return ticket;
}

void ZoneGateways::set_listener(OnDelivered on_delivered)
{
	const std::lock_guard lock(mutex_);
	on_delivered_ = std::move(on_delivered);
}

void ZoneGateways::send(const std::vector<fabric::NodeId> &members, names::GrantDelivery::Serial serial,
			const std::string &grants)
{
	Message message;
	message.set_id(message_id_);
	message.mutable_grants()->set_serial(serial);
	message.mutable_grants()->set_grants(grants);
	messages_.send(*link(), members, message);
	link()->post([this, serial](fabric::Fabric &) {
		const std::lock_guard lock(mutex_);
		delivery_.on_sent(serial, context_.clock.now());
	});
}

void ZoneGateways::on_response(fabric::NodeId from, const Response &response)
{
	if (response.status() == status_unknown_member)
		return;
	names::GrantDelivery::Serial serial = 0;
	std::from_chars(response.body().data(), response.body().data() + response.body().size(), serial);
	const std::lock_guard lock(mutex_);
	if (response.status() == status_forwarding && serial != 0)
		delivery_.on_confirmed(from, serial, context_.clock.now());
	else
		delivery_.set_forwarding(from, response.status() == status_forwarding, context_.clock.now());
	note_change();
}

bool ZoneGateways::accepts(const Link &link, fabric::NodeId member) const
{
	const std::lock_guard lock(mutex_);
	const auto found = peers_.find(member);
	return found != peers_.end() && found->second.is_trusted &&
	       link.trust().accepts(found->second.signer);
}

DirectMessages::Response ZoneGateways::own_state() const
{
	Response response;
	response.set_status(is_forwarding_ ? status_forwarding : status_not_forwarding);
	return response;
}

DirectMessages::Response ZoneGateways::on_grants(const Link &link, fabric::NodeId from,
						 const Message &message)
{
	names::Grants *grants = grants_;
	if (&link == this->link() && !accepts(link, from))
		refresh_members(link);
	if (&link != this->link() || !grants || !accepts(link, from)) {
		const std::lock_guard lock(mutex_);
		const bool is_unknown = &link == this->link() && grants && !peers_.contains(from);
		return DirectMessages::response_of(
			fail(is_unknown ? ErrorKind::conflict : ErrorKind::not_found,
			     "this node does not accept these grants"));
	}
	// Only a member that does not wait for this node sends probes.
	if (const std::lock_guard lock(mutex_); message.grants().serial() != 0 &&
						message.grants().grants().empty() && lease_ &&
						lease_->is_limited())
		lease_->note_miss(context_.clock.now());
	grants->adopt(names::decode_all(message.grants().grants(), grants->now_s()),
		      GrantSharing::policy_timeout);
	Response response = own_state();
	response.set_body(std::to_string(message.grants().serial()));
	return response;
}

bool ZoneGateways::reaches_all() const
{
	const std::lock_guard lock(mutex_);
	return has_joined_ && delivery_.members(State::awaited).size() == peers_.size();
}

std::vector<std::string> ZoneGateways::member_names(State state) const
{
	const std::lock_guard lock(mutex_);
	std::vector<std::string> names;
	for (const fabric::NodeId member : delivery_.members(state))
		names.push_back(peers_.at(member).name);
	return names;
}

} // namespace neuwerk::daemon

// Wraps swim_core.h, and implements the duties that need no access to its internals: F4 to F6, F9 and F11 of
// docs/internals/fabric.md.
#include "cluster/fabric/membership.h"
#include "cluster/fabric/swim_core/swim_core.h"

#include <algorithm>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t broadcast_limit_bytes = 1200; // a larger one would never leave the core
constexpr std::size_t broadcast_limit_count = 200;  // each packet scans all queued broadcasts
constexpr Duration first_seed_pause = 1s, longest_seed_pause = 10s, seed_period = 30s;
constexpr std::size_t seeds_asked_alone_count = 3;
constexpr unsigned joining_exchange_count = 3;

static_assert(1 + NW_SWIM_PACKET_LIMIT_BYTES + frame_overhead_bytes <= datagram_limit_bytes);

nw_swim_identity identity_of(const Recipient &who, std::uint32_t generation)
{
	nw_swim_identity identity{who.node, generation, who.endpoint.port, {}};
	std::ranges::copy(who.endpoint.address.bytes(), identity.address);
	return identity;
}

Recipient recipient_of(const nw_swim_identity &identity)
{
	return {identity.node, {Address(std::to_array(identity.address)), identity.port}};
}

const std::uint8_t *data_of(std::string_view bytes)
{
	return reinterpret_cast<const std::uint8_t *>(bytes.data());
}

nw_swim *new_core(Context &context)
{
	const Settings &settings = context.settings;
	const nw_swim_identity self =
		identity_of({context.node, settings.endpoint}, settings.node_key.generation);
	const nw_swim_settings duties{
		.seed = context.random.next(),
		.member_limit =
			settings.does(Duty::member_limit) ? std::uint32_t{member_limit_count} : UINT32_MAX,
		.honours_refutations = settings.does(Duty::refutations),
		.repeats_pings = settings.does(Duty::second_ping),
		.discounts_standstill = settings.does(Duty::standstill),
		.overtakes_own_past = settings.does(Duty::generation),
	};
	return nw_swim_new(&self, &duties);
}

} // namespace

Membership::Membership(Context &context, Sessions &sessions, Messenger &messenger)
    : context_(context), sessions_(sessions), messenger_(messenger), core_(new_core(context), nw_swim_free),
      seeds_(context.settings.seeds), next_seed_(context.random.next()), seeds_due_(Instant::max())
{
	std::erase(seeds_, context.settings.endpoint);
	look_again(1ms, joining_exchange_count);
}

std::uint64_t Membership::now_us() const
{
	return static_cast<std::uint64_t>(context_.host.now().time_since_epoch() / 1us);
}

void Membership::receive(NodeId from, std::string_view packet)
{
	if (!nw_swim_receive(core_.get(), now_us(), from, data_of(packet), packet.size()))
		++context_.counters.malformed;
	drain();
}

void Membership::receive(NodeId from, const wire::MemberList &list)
{
	if (!nw_swim_merge(core_.get(), now_us(), data_of(list.members()), list.members().size()))
		++context_.counters.malformed;
	if (!list.wants_answer() && exchanges_due_ > 0)
		--exchanges_due_;
	drain();
	if (list.wants_answer())
		messenger_.answer(list_for(from, false));
}

wire::Message Membership::list_for(NodeId reader, bool wants_answer)
{
	std::size_t bytes = 0;
	const std::uint8_t *members = nw_swim_list(core_.get(), reader, &bytes);
	wire::Message message;
	message.mutable_member_list()->set_members(members, bytes);
	message.mutable_member_list()->set_wants_answer(wants_answer);
	return message;
}

void Membership::meet_seed(const Recipient &seed)
{
	if (std::exchange(has_seed_answered_, true))
		return;
	const bool is_known = std::ranges::find(up_, seed.node, &Recipient::node) != up_.end();
	if (context_.settings.does(Duty::state_exchange) && (exchanges_due_ > 0 || !is_known))
		return messenger_.answer(list_for(seed.node, true));
	exchanges_due_ = 0;
	const nw_swim_identity to = identity_of(seed, 0);
	nw_swim_announce(core_.get(), &to);
	drain();
}

void Membership::set_seeds(std::vector<Endpoint> seeds)
{
	std::erase(seeds, context_.settings.endpoint);
	const auto is_unknown = [this](const Endpoint &seed) {
		return std::ranges::count(seeds_, seed) == 0 &&
		       std::ranges::count(up_, seed, &Recipient::endpoint) == 0;
	};
	const bool has_news = std::ranges::stable_partition(seeds, is_unknown).begin() != seeds.begin();
	seeds_ = std::move(seeds);
	if (!has_news)
		return;
	next_seed_ = 0;
	look_again(1ms, joining_exchange_count);
}

void Membership::look_again(Duration within, unsigned exchange_count)
{
	exchanges_due_ = std::max(exchanges_due_, exchange_count);
	seed_pause_ = first_seed_pause;
	seeds_due_ = std::min(seeds_due_, context_.host.now() + context_.random.up_to(within));
}

void Membership::look_for_seeds()
{
	const bool is_behind = up_.empty() || exchanges_due_ > 0;
	seeds_due_ = context_.host.now() + context_.random.about(is_behind ? seed_pause_ : seed_period);
	seed_pause_ = std::min(2 * seed_pause_, longest_seed_pause);
	if (!context_.settings.does(Duty::seeds) && exchanges_due_ == 0)
		return;
	// A seed that is up is in our partition, so it cannot reveal another partition.
	const auto is_up = [this](const Endpoint &seed) {
		return std::ranges::count(up_, seed, &Recipient::endpoint) > 0;
	};
	if (!is_behind && std::ranges::all_of(seeds_, is_up))
		return;
	while (!is_behind && is_up(seeds_[next_seed_ % seeds_.size()]))
		next_seed_++;
	// Where the seeds are gone, any member will do.
	if (!has_seed_answered_ && exchanges_due_ > 0 && !up_.empty() &&
	    context_.settings.does(Duty::state_exchange)) {
		const Recipient &any = up_[context_.random.below(up_.size())];
		messenger_.send(any, list_for(any.node, true));
	}
	has_seed_answered_ = false;
	for (auto count = std::min(seeds_.size(), up_.empty() ? seeds_asked_alone_count : 1); count > 0;
	     count--)
		sessions_.greet_seed({seeds_[next_seed_++ % seeds_.size()], TransportKind::stream});
}

void Membership::tick()
{
	nw_swim_tick(core_.get(), now_us());
	drain();
	if (context_.host.now() >= seeds_due_)
		look_for_seeds();
}

Instant Membership::deadline() const
{
	const std::uint64_t due_us = nw_swim_deadline_us(core_.get());
	return due_us == UINT64_MAX ? seeds_due_
				    : std::min(seeds_due_, Instant(std::chrono::microseconds(due_us)));
}

bool Membership::broadcast(std::string_view data)
{
	if (data.size() > broadcast_limit_bytes || up_.empty() ||
	    nw_swim_queued_broadcasts(core_.get()) >= broadcast_limit_count)
		return false;
	nw_swim_broadcast(core_.get(), data_of(data), data.size());
	has_updates_to_push_ = context_.settings.does(Duty::broadcast_push);
	drain();
	return true;
}

void Membership::overtake(std::uint32_t generation)
{
	nw_swim_overtake(core_.get(), generation);
	drain();
	look_again(1ms, 1);
}

void Membership::leave()
{
	nw_swim_leave(core_.get());
	drain();
	up_.clear();
}

void Membership::drain()
{
	if (std::exchange(is_draining_, true))
		return;
	for (nw_swim_output output{};;) {
		if (nw_swim_poll(core_.get(), &output))
			note(output, recipient_of(output.who));
		else if (std::exchange(has_updates_to_push_, false))
			nw_swim_push(core_.get());
		else
			break;
	}
	is_draining_ = false;
}

void Membership::note(const nw_swim_output &output, const Recipient &who)
{
	const std::string_view data(reinterpret_cast<const char *>(output.data), output.bytes);
	const auto tell = [&](Notice::Kind kind) {
		on_change();
		context_.listener.on_notice({kind, who.node, {}});
	};
	switch (output.kind) {
	case NW_SWIM_PACKET:
		return messenger_.send_packet(who, data);
	case NW_SWIM_PING:
		return messenger_.send_packet(who, data, TransportKind::datagram);
	case NW_SWIM_SECOND_PING:
		sessions_.doubt(who.node);
		return messenger_.send_packet(who, data, TransportKind::stream);
	case NW_SWIM_ACK:
		return messenger_.note_ack();
	case NW_SWIM_BROADCAST:
		return on_broadcast(data);
	case NW_SWIM_UP:
		up_.push_back(who);
		messenger_.greet(who);
		tell(Notice::Kind::up);
		return on_up(who);
	case NW_SWIM_DOWN:
		std::erase_if(up_, [&](const Recipient &each) { return each.node == who.node; });
		messenger_.forget(who.node);
		if (up_.empty() && context_.settings.does(Duty::seeds))
			look_again(first_seed_pause, joining_exchange_count);
		return tell(Notice::Kind::down);
	case NW_SWIM_RENAMED:
		if (const auto known = std::ranges::find(up_, who.node, &Recipient::node);
		    known != up_.end() && context_.settings.does(Duty::renames)) {
			*known = who;
			tell(Notice::Kind::renamed);
		}
		return;
	case NW_SWIM_REJOINED:
		if (context_.settings.does(Duty::rejoin))
			look_again(200ms, 1);
		return tell(Notice::Kind::rejoined);
	}
}

std::vector<Recipient> Membership::up_in_zone() const
{
	std::vector<Recipient> found = up_;
	std::erase_if(found, [this](const Recipient &member) { return !sessions_.shares_zone(member.node); });
	return found;
}

std::uint32_t Membership::generation() const
{
	return nw_swim_self(core_.get()).generation;
}

std::vector<Member> Membership::others() const
{
	static_assert(static_cast<int>(MemberState::suspect) == NW_SWIM_IS_SUSPECT &&
		      static_cast<int>(MemberState::down) == NW_SWIM_IS_DOWN);
	std::vector<nw_swim_member> known(nw_swim_members(core_.get(), nullptr, 0));
	nw_swim_members(core_.get(), known.data(), known.size());
	std::vector<Member> members;
	for (const auto &[who, state] : known)
		members.push_back({who.node, who.generation, recipient_of(who).endpoint,
				   static_cast<MemberState>(state)});
	return members;
}

} // namespace neuwerk::fabric

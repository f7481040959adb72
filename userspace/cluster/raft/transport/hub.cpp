// Authorises peers and keeps their state.
#include "cluster/raft/transport/hub.h"

#include "base/text.h"
#include "cluster/raft/transport/raft_state.h"
#include "base/crypto/crypto.h"

namespace neuwerk::cluster {

namespace {

Hello hello_of(const v1::RaftHello &hello)
{
	return {hello.protocol_version(),
		hello.feature_level(),
		hello.cluster_id(),
		hello.from(),
		hello.to(),
		hello.term()};
}

} // namespace

StreamEnd end_of(const Error &error)
{
	switch (error.kind) {
	case ErrorKind::forbidden:
		return {stream_permission_denied, error.what};
	case ErrorKind::conflict:
		return {stream_failed_precondition, error.what};
	case ErrorKind::corrupt:
		return {stream_data_loss, error.what};
	case ErrorKind::resource_exhausted:
		return {stream_resource_exhausted, error.what};
	default:
		return {stream_invalid_argument, error.what};
	}
}

Hub::Hub(TransportOptions given, TransportEvents given_events, SnapshotStaging given_staging)
    : options(std::move(given)), events(std::move(given_events)),
      clock(options.clock ? options.clock : std::make_shared<SystemClock>()), instance(crypto::random_uuid()),
      images(std::move(given_staging))
{
}

std::int64_t Hub::wall_clock_ms() const
{
	if (options.now_ms)
		return options.now_ms();
	const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
	return std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count();
}

v1::RaftHello Hub::hello_to(consensus::NodeId node) const
{
	v1::RaftHello hello;
	hello.set_protocol_version(options.protocol_version);
	hello.set_feature_level(options.feature_level);
	hello.set_cluster_id(options.cluster_id);
	hello.set_from(options.self);
	hello.set_to(node);
	hello.set_term(term);
	hello.set_instance(instance);
	if (events.remembered)
		put_remembered(events.remembered(node), *hello.mutable_remembered());
	return hello;
}

Result<consensus::NodeId> Hub::greet(const std::string &certificate_pem, const v1::RaftHello &hello,
				     consensus::NodeId expected) const
{
	auto certified = events.identify(certificate_pem);
	if (!certified && events.introduce)
		if (const auto introduced = events.introduce(certificate_pem, hello.from()))
			certified = *introduced;
	if (!certified)
		return fail(ErrorKind::forbidden, certified.error().what);
	if (expected != 0 && *certified != expected)
		return fail(ErrorKind::forbidden,
			    text("the certificate is that of ", *certified, ", not of ", expected));
	if (auto fits = check_hello(hello_of(hello), hello_of(hello_to(*certified)), *certified); !fits) {
		// A member that addresses another raft id has no start id for this node. Report that raft id
		// instead.
		if (hello.cluster_id() == options.cluster_id && hello.from() == *certified &&
		    hello.to() != options.self && events.on_greeting)
			(void)events.on_greeting(*certified, {.life = {.number = 0, .mark = hello.to()}});
		return std::unexpected(std::move(fits.error()));
	}
	if (!events.is_member(*certified))
		return fail(ErrorKind::forbidden, text(*certified, " is not a member of this cluster"));
	return *certified;
}

Result<> Hub::check_past(consensus::NodeId peer, const v1::RaftHello &hello)
{
	if (!events.on_greeting)
		return {};
	auto sound = events.on_greeting(peer, remembered_of(hello.remembered()));
	if (!sound)
		take_back_count++;
	return sound;
}

void Hub::add_raft_state(v1::RaftFrame &frame) const
{
	if (events.standing)
		put_raft_state(events.standing(), *frame.mutable_standing());
}

void Hub::receive_raft_state(consensus::NodeId peer, const v1::RaftFrame &frame) const
{
	if (events.on_standing && frame.has_standing())
		events.on_standing(peer, raft_state_of(frame.standing()));
}

InboundPeer &Hub::inbound_peer(consensus::NodeId node)
{
	const std::scoped_lock lock(mutex_);
	return inbound_peers_[node];
}

void Hub::set_resident(consensus::NodeId node, std::string found)
{
	const std::scoped_lock lock(mutex_);
	residents_[node] = std::move(found);
}

Result<> Hub::check_no_clone(consensus::NodeId node, const std::string &caller)
{
	const std::scoped_lock lock(mutex_);
	const auto found = residents_.find(node);
	if (found == residents_.end() || found->second.empty() || found->second == caller)
		return {};
	return fail(ErrorKind::conflict,
		    text("raft id ", node,
			 " is in use by a node that answers: was this machine cloned? `neuwerkctl node "
			 "reset-identity` makes it another one"));
}

bool Hub::should_log(const std::string &line)
{
	const std::scoped_lock lock(mutex_);
	std::erase_if(refusals_, [&](const auto &said) { return now() - said.second >= refusal_pause; });
	if (refusals_.contains(line) || refusals_.size() >= refusal_limit_count)
		return false;
	refusals_.emplace(line, now());
	return true;
}

} // namespace neuwerk::cluster

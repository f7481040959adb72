// Sends one batch at a time as a direct message of the fabric, and accepts batches only from the trusted
// peer.
#include "features/pair/flow_relay.h"

#include "base/text.h"
#include "controller/component/context.h"
#include "controller/host/netlink.h"
#include "controller/host/routes.h"
#include "controller/supervision/poller_client.h"
#include "features/dns/dns.h"
#include "features/pair/own_address.h"

#include "neuwerk/v1/pair.grpc.pb.h"

#include <grpcpp/grpcpp.h>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration batch_period = 20ms, batch_timeout = 1s, peer_silence_timeout = 3s;
constexpr Duration retry_pause = 80ms;         // Finding the cause of a failure takes several system calls.
constexpr Duration refusal_warning_time = 90s; // The poller asks for refused flows again within this time.
constexpr std::size_t grants_limit_bytes = 512 << 10; // in one message

template <typename Request, typename Reply>
Result<Reply> call_poller(const std::shared_ptr<grpc::Channel> &channel,
			  grpc::Status (v1::FlowSharing::Stub::*method)(grpc::ClientContext *,
									const Request &, Reply *),
			  const Request &request)
{
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + batch_timeout);
	if (Reply reply; (v1::FlowSharing::Stub(channel).*method)(&context, request, &reply).ok())
		return reply;
	return fail(ErrorKind::unavailable, "the poller does not answer");
}

} // namespace

FlowRelay::FlowRelay(const Context &context, FabricNode &fabric, Dns &dns)
    : context_(context), config_(context.config.of<PairConfig>()), fabric_(fabric), dns_(dns)
{
	if (config_.node == 0)
		return;
	status_.own.set_node(config_.node);
	const auto handle = [this](Link &link, fabric::NodeId from, const DirectMessages::Message &message) {
		return DirectMessages::response_of(receive(link, from, message.pair()));
	};
	fabric.messages().add_handler(DirectMessages::Message::kPair, handle, 1);
}

void FlowRelay::start()
{
	poller_ = open_poller_channel(poller_socket_of(context_.config));
	request_.set_is_standby(!status().own.is_active());
	is_started_ = true;
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void FlowRelay::stop()
{
	thread_ = {};
}

void FlowRelay::set_state(const v1::PairState &own)
{
	const std::lock_guard lock(mutex_);
	status_.own = own;
}

PairStatus FlowRelay::status() const
{
	const std::lock_guard lock(mutex_);
	PairStatus now = status_;
	if (context_.clock.now() >= peer_heard_until_)
		now.peer.reset();
	now.peer_age = context_.clock.now() + peer_silence_timeout - peer_heard_until_;
	now.has_recent_refusals = context_.clock.now() < refusal_shown_until_;
	return now;
}

// One more batch follows the request to stop.
void FlowRelay::run(const std::stop_token &stop)
{
	for (bool is_last = false; !is_last;) {
		is_last = stop.stop_requested();
		const auto due = std::chrono::steady_clock::now() + batch_period;
		const Result<bool> has_more = send_next();
		std::unique_lock lock(mutex_);
		status_.fault = has_more ? "" : has_more.error().what;
		request_.set_is_standby(!status_.own.is_active());
		lock.unlock();
		if (!has_more.value_or(false))
			std::this_thread::sleep_until(has_more ? due : due + retry_pause);
	}
}

Result<bool> FlowRelay::send_next()
{
	request_.set_has_recovered(has_recovered_.exchange(false));
	const auto next = call_poller(poller_, &v1::FlowSharing::Stub::NextBatch, request_);
	request_.clear_receipt();
	std::unique_lock lock(mutex_);
	if (!next) {
		status_.sharing.set_has_peer_flows(false);
		return std::unexpected(next.error());
	}
	if (next->status().refused_flows() > status_.sharing.refused_flows())
		refusal_shown_until_ = context_.clock.now() + refusal_warning_time;
	status_.sharing = next->status();
	lock.unlock();
	if (next->batch().empty())
		return false;
	return deliver(*next).transform([&](const v1::BatchReceipt &receipt) {
		*request_.mutable_receipt() = receipt;
		return next->has_more() && receipt.outcome() == v1::BatchReceipt::APPLIED;
	});
}

Result<v1::BatchReceipt> FlowRelay::deliver(const v1::NextBatchReply &batch)
{
	v1::PairMessage message;
	for (const std::string &remote : batch.remote_addresses()) {
		Address::Bytes bytes{};
		remote.copy(reinterpret_cast<char *>(bytes.data()), bytes.size());
		dns_.export_grants(Address(bytes), *message.mutable_grants());
		if (message.grants().size() < grants_limit_bytes)
			continue;
		NW_TRY(send(std::exchange(message, {})));
	}
	message.set_batch(batch.batch());
	const auto body = NW_TRY(send(std::move(message)));
	if (v1::BatchReceipt receipt;
	    receipt.ParseFromString(body) && receipt.outcome() != v1::BatchReceipt::UNKNOWN_FORMAT)
		return receipt;
	return fail(ErrorKind::conflict, "the release of the peer cannot read the flows of this node");
}

Result<std::string> FlowRelay::send(v1::PairMessage message)
{
	const auto link = fabric_.links().find(config_.fabric);
	const auto peer = NW_TRY(link.and_then([this](const Link *found) { return find_peer(*found); }));
	std::unique_lock lock(mutex_);
	*message.mutable_state() = status_.own;
	lock.unlock();
	DirectMessages::Message direct;
	message.SerializeToString(direct.mutable_pair());
	const auto response =
		fabric_.messages().request(**link, {peer}, std::move(direct), batch_timeout).front();
	if (!response)
		return fail(ErrorKind::unavailable, "the peer does not answer: " + absence_of_peer(**link));
	if (response->status() == 200)
		return response->body();
	return fail(ErrorKind::conflict, response->status() == 400 ? "the peer has no section `pair`"
								   : "the peer says: " + response->body());
}

Result<fabric::NodeId> FlowRelay::find_peer(const Link &link) const
{
	const std::vector<fabric::Member> members = link.members();
	bool is_untrusted = false;
	for (const fabric::Member &member : members) {
		if (&member == &members.front() || !is_up(member) ||
		    member.endpoint.address != config_.sync_peer)
			continue;
		if (link.trust().trusts(member))
			return member.node;
		is_untrusted = true;
	}
	return fail(ErrorKind::unavailable,
		    text(format_address(config_.sync_peer),
			 is_untrusted ? " is not a trusted member" : " is not a running member",
			 " of fabric ", config_.fabric, is_untrusted ? "" : ": " + absence_of_peer(link)));
}

// Returns the most likely cause.
std::string FlowRelay::absence_of_peer(const Link &link) const
{
	if (const auto running = link.service(); !running)
		return running.error().what;
	const std::string peer = format_address(config_.sync_peer);
	const auto route = kernel_routes().to(config_.sync_peer);
	if (route && !*route)
		return "this node has no route to " + peer;
	if (route) {
		const auto &ports = context_.config.dataplane.ports;
		const auto port =
			std::ranges::find(ports, (*route)->interface, &dataplane::PortSpec::interface);
		if (port != ports.end() && port->side == NW_SIDE_OUTSIDE &&
		    !(*route)->gateway.is_unspecified())
			return text("the port in the network of ", peer, " has no carrier or no address");
		const auto state = read_port_states({(*route)->interface});
		if (std::string fault = state ? link_fault(state->front()) : ""; !fault.empty())
			return fault;
		if ((*route)->gateway.is_unspecified() &&
		    kernel_routes().neighbour((*route)->index, config_.sync_peer) != NeighbourState::usable)
			return text("no machine on ", (*route)->interface, " has the address ", peer);
	}
	return "its neuwerkd is stopped, it has another key or another `pair.peer`, or packets between the "
	       "nodes "
	       "are lost";
}

Result<std::string> FlowRelay::receive(const Link &link, fabric::NodeId from, const std::string &bytes)
{
	if (!is_started_)
		return fail(ErrorKind::unavailable, "neuwerkd is starting");
	const auto peer = NW_TRY(find_peer(link));
	if (link.config().name != config_.fabric || peer != from)
		return fail(ErrorKind::forbidden,
			    "this node is paired with " + format_address(config_.sync_peer));
	v1::PairMessage message;
	if (!message.ParseFromString(bytes))
		return fail(ErrorKind::corrupt, "the message is malformed");
	if (message.state().node() == config_.node)
		return fail(ErrorKind::conflict, text("pair.node is ", config_.node, " on both nodes"));
	std::unique_lock lock(mutex_);
	const std::string peer_snat = message.state().snat_address(), own_snat = status_.own.snat_address();
	status_.peer = std::move(*message.mutable_state());
	peer_heard_until_ = context_.clock.now() + peer_silence_timeout;
	lock.unlock();
	dns_.import_grants(message.grants());
	if (message.batch().empty())
		return std::string();
	replace_external_address(*message.mutable_batch(), peer_snat, own_snat);
	v1::EncodedBatch batch;
	batch.set_batch(std::move(*message.mutable_batch()));
	return call_poller(poller_, &v1::FlowSharing::Stub::ApplyBatch, batch)
		.transform(&v1::BatchReceipt::SerializeAsString);
}

} // namespace neuwerk::daemon

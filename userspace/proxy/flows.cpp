// Keeps the quotas and the list of open flows under one lock.
#include "proxy/flows.h"

#include "policy/model/abi_address.h"
#include "proxy/sockets.h"

#include <netinet/in.h>

#include <cstdlib>

namespace neuwerk::proxy {

Flow::Flow(Flows &flows, const model::Packet &packet, const FlowRule &first_rule, const Claim &claim)
    : rule(first_rule), flows_(flows), claim_(claim), record_{packet, first_rule}
{
}

void Flow::name_server(const std::string &name)
{
	if (name.empty() || !record_.server_name.empty())
		return;
	const std::scoped_lock lock(flows_.mutex_);
	record_.server_name = name;
}

void Flow::start(int socket)
{
	socket_ = socket;
	record_.external = local_endpoint(socket).value_or(Endpoint());
	record_.started = flows_.deps_.now();
	flows_.deps_.record(record_);
	const std::scoped_lock lock(flows_.mutex_);
	flows_.open_[socket] = this;
	flows_.quotas_.bind(claim_, record_.external.port);
}

FlowRecord Flow::read(nw_end_reason end) const
{
	FlowRecord record = record_;
	record.traffic = traffic_at_reset_ ? *traffic_at_reset_
					   : traffic_of(socket_, record.packet.destination.is_ipv4());
	record.end = end;
	return record;
}

Flow::~Flow()
{
	std::unique_lock lock(flows_.mutex_);
	flows_.quotas_.release(claim_);
	if (flows_.open_.erase(socket_) == 0)
		return;
	lock.unlock();
	const nw_end_reason abort_reason = is_denied ? NW_END_policy_deny : NW_END_tcp_rst;
	FlowRecord record = read(is_orderly ? NW_END_tcp_fin : abort_reason);
	record.rule = rule;
	flows_.deps_.record(record);
}

Flows::Flows(const Dependencies &dependencies)
    : deps_(dependencies), seed_(std::uint64_t{arc4random()} << 32 | arc4random())
{
}

std::uint64_t Flows::now_ns() const
{
	return std::chrono::nanoseconds(deps_.now().time_since_epoch()).count();
}

void Flows::count_refusal(dataplane::Resource resource, const model::Packet &packet, std::uint16_t group)
{
	const nw_tuple tuple{.source = model::to_abi(packet.source),
			     .destination = model::to_abi(packet.destination),
			     .source_port_be = htons(packet.source_port),
			     .destination_port_be = htons(packet.destination_port),
			     .protocol = packet.protocol};
	report_.count_refusal(resource, {tuple, group, 1, 0, now_ns()});
}

// No rule has been selected yet, so all clients count as one group.
bool Flows::add_client(const model::Packet &packet, const Settings &settings)
{
	const dataplane::FlowOwner owner{model::to_abi(packet.source), NW_NO_GROUP};
	const std::scoped_lock lock(mutex_);
	const dataplane::Share share = clients_.share_of(owner);
	if (share.source >= settings.client_connection_limit_count ||
	    !has_room(share, share.total, settings.connection_limit_count, deps_.limits())) {
		count_refusal(dataplane::Resource::flows, packet, owner.group);
		return false;
	}
	clients_.add(owner);
	return true;
}

void Flows::remove_client(const Address &client)
{
	const std::scoped_lock lock(mutex_);
	clients_.remove({model::to_abi(client), NW_NO_GROUP});
}

std::size_t Flows::client_count() const
{
	const std::scoped_lock lock(mutex_);
	return clients_.total();
}

std::uint64_t Flows::pool_of(const Address &source, const Endpoint &server) const
{
	using dataplane::fingerprint_of;
	return fingerprint_of(seed_, model::to_abi(source),
			      fingerprint_of(seed_, model::to_abi(server.address), server.port));
}

bool Flows::uses_port(const Endpoint &source, const Endpoint &server)
{
	const std::scoped_lock lock(mutex_);
	return quotas_.is_bound(pool_of(source.address, server), source.port);
}

Result<std::unique_ptr<Flow>> Flows::admit(const model::Packet &packet, const FlowRule &rule,
					   const Address &source, const Endpoint &server,
					   const Settings &settings)
{
	const bool is_ipv4 = server.address.is_ipv4();
	const Claim claim{{model::to_abi(packet.source), rule.group},
			  pool_of(source, server),
			  is_ipv4 && settings.source_port_count != 0 ? settings.source_port_count
								     : settings.kernel_port_count,
			  is_ipv4};
	const std::scoped_lock lock(mutex_);
	const auto lacking = quotas_.take(claim, deps_.limits(), now_ns());
	if (!lacking)
		return std::make_unique<Flow>(*this, packet, rule, claim);
	count_refusal(*lacking, packet, rule.group);
	return fail(ErrorKind::resource_exhausted,
		    lacking == dataplane::Resource::ports
			    ? "the client has reached its share of the ports towards this server"
			    : "the client has reached a limit in dataplane.admission");
}

void Flows::list(const std::function<bool(const FlowRecord &)> &take) const
{
	for (int last = -1;;) {
		std::unique_lock lock(mutex_);
		const auto next = open_.upper_bound(last);
		if (next == open_.end())
			return;
		last = next->first;
		const FlowRecord record = next->second->read(NW_END_none);
		lock.unlock();
		if (!take(record))
			return;
	}
}

// The lock keeps a socket open. Its worker then sees the error, as after a reset by the server.
void Flows::reset_if(const std::function<bool(int, const model::Packet &)> &is_lost)
{
	for (int last = -1;;) {
		const std::scoped_lock lock(mutex_);
		const auto next = open_.upper_bound(last);
		if (next == open_.end())
			return;
		last = next->first;
		Flow &flow = *next->second;
		if (!is_lost(last, flow.record_.packet))
			continue;
		flow.traffic_at_reset_ = flow.read(NW_END_none).traffic;
		const sockaddr none{.sa_family = AF_UNSPEC};
		(void)connect(last, &none, sizeof none);
	}
}

void Flows::report_shutdown()
{
	const std::scoped_lock lock(mutex_);
	for (const auto &[socket, flow] : std::exchange(open_, {}))
		deps_.record(flow->read(NW_END_shutdown));
}

std::vector<nw_event> Flows::update_usage()
{
	const std::scoped_lock lock(mutex_);
	std::vector<nw_event> events;
	for (const std::uint64_t now = now_ns(); report_.due_ns() <= now;)
		events = report_.advance(quotas_.open(), 0, now);
	for (nw_event &event : events)
		event.generation = deps_.generation();
	return events;
}

} // namespace neuwerk::proxy

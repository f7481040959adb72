// What a member does for the others over the cluster listener: joins, certificates, requests.
#include "cluster/raft/member_state.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/raft/forwarding/to_leader.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

// A peer that renews its certificate replaces its listener; what the old one had not taken is given again.
constexpr int hop_attempt_count = 3;
constexpr std::chrono::milliseconds hop_pause{20};
// For a connection to a node that is not heard.
constexpr std::chrono::milliseconds forwarding_lost_patience{1000};

bool leads(const consensus::Status &status)
{
	return status.role == consensus::Role::leader;
}

} // namespace

Result<RootKey> Member::State::root_key() const
{
	const auto copy = store->get(text(key::node_root_keys, entry.identity.node_id));
	if (!copy)
		return std::unexpected(copy.error());
	if (!*copy)
		return fail(ErrorKind::not_found,
			    text("root key: the Store holds no copy for node ", entry.identity.node_id));
	return root_key_of_node(entry.identity.node_id, entry.tls.key_pem, (*copy)->value);
}

bool Member::State::has_records()
{
	if (had_records)
		return true;
	const auto id = store->get(key::cluster_id);
	if (!id || !*id || !root_key())
		return false;
	had_records = true;
	return true;
}

bool Member::State::is_connected(consensus::NodeId raft_id) const
{
	if (raft_id == entry.identity.raft_id)
		return true;
	const Transport *to = link.load(std::memory_order_acquire);
	return to && std::ranges::any_of(to->peers(), [raft_id](const PeerStatus &peer) {
		       return peer.node == raft_id && peer.connected;
	       });
}

JoinAnswer Member::State::forward(const JoinRequest &request, const std::string &source) const
{
	const auto refuse = [](std::string_view why) {
		return std::unexpected(JoinRefusal{JoinStatus::unavailable, text("join: ", why)});
	};
	const consensus::NodeId leader = store->status().leader;
	Transport *to = link.load(std::memory_order_acquire);
	if (leader == 0 || !to)
		return refuse("the cluster has no leader at the moment: try again");
	const auto channel = to->channel_to(leader);
	if (!channel)
		return refuse("the leader changes at the moment: try again");
	return forward_join(channel, request, source);
}

JoinTime Member::State::join_time() const
{
	JoinTime now{std::chrono::steady_clock::now(), options.now_ms()};
	const Transport *to = link.load(std::memory_order_acquire);
	if (!to)
		return now;
	for (const PeerStatus &peer : to->peers())
		if (peer.clock_ahead)
			now.ahead_ms.push_back(peer.clock_ahead->count());
	if (options.clock_correction_ms)
		now.correction_ms = options.clock_correction_ms(now.ahead_ms);
	return now;
}

JoinSurroundings Member::State::surroundings()
{
	return {.records = records,
		.tokens = [this] { return load_bootstrap_tokens(files, options.token_path); },
		.root_key = [this] { return root_key(); },
		.is_leader = [this] { return leads(store->status()); },
		.forward = [this](const JoinRequest &request,
				  const std::string &source) { return forward(request, source); },
		.is_alive = [this](const NodeRecord &node) { return is_connected(node.raft_id); },
		.on_event =
			[](const JoinEvent &event) {
				const std::string line =
					text("join of node ", event.node_id, " (", event.endpoint, ") from ",
					     event.source, ": ", event.detail);
				if (event.kind == JoinEvent::Kind::joined)
					log::info(line);
				else
					log::warning(line);
			},
		.certificate_life_s = options.certificate_life_s};
}

// Each judges the caller's certificate anew: a connection may be older than an eviction.
std::vector<std::shared_ptr<grpc::Service>> Member::State::services()
{
	std::vector<std::shared_ptr<grpc::Service>> all;
	all.push_back(make_join_forwarding(
		[this](const JoinRequest &request, const std::string &source) {
			return join_server->answer_forwarded(request, source, join_time());
		},
		[this](const std::string &certificate) -> Result<> {
			if (const auto peer = directory->identify(certificate); !peer)
				return std::unexpected(peer.error());
			return {};
		}));
	all.push_back(make_certificate_service(
		[this](const std::string &certificate, const std::string &csr) -> Result<RenewedCertificate> {
			if (const auto peer = directory->identify(certificate); !peer)
				return std::unexpected(peer.error());
			return sign(certificate, csr);
		}));
	if (options.on_forwarded)
		all.push_back(make_forwarding_service(
			options.on_forwarded,
			[this](const std::string &certificate) -> Result<std::string> {
				const auto peer = directory->identify(certificate);
				if (!peer)
					return std::unexpected(peer.error());
				if (auto node_id = directory->node_id_of(*peer))
					return *node_id;
				return fail(ErrorKind::forbidden, "peer certificate: its node was removed");
			},
			{}, [this] { (void)store->read_barrier(); }));
	return all;
}

Result<ForwardedReply> Member::State::forward(const std::string &node_id, const ForwardedRequest &request)
{
	const auto raft_id = directory->raft_id_of(node_id);
	if (!raft_id)
		return fail(ErrorKind::not_found,
			    text("forwarding: node ", node_id, " is no member of the cluster"));
	if (*raft_id == entry.identity.raft_id)
		return fail(ErrorKind::invalid_argument,
			    text("forwarding: node ", node_id, " is this node itself"));
	for (int attempt = 1;; attempt++) {
		auto reply = hop_once(*raft_id, request);
		if (reply)
			return reply;
		const bool was_left_alone = reply.error().kind == ErrorKind::conflict;
		const bool is_still_meant = !is_for_leader(request) || store->status().leader == *raft_id;
		if (was_left_alone && is_still_meant && attempt < hop_attempt_count &&
		    goes_on_after(hop_pause))
			continue;
		// The next leader may be given what this one left alone.
		return fail(was_left_alone && !is_for_leader(request) ? ErrorKind::unavailable
								      : reply.error().kind,
			    text("node ", node_id, ": ", reply.error().what));
	}
}

Result<ForwardedReply> Member::State::hop_once(consensus::NodeId node, const ForwardedRequest &request)
{
	auto lease = hop_channels->take(node, std::chrono::steady_clock::now());
	if (!lease.channel)
		return fail(ErrorKind::unavailable,
			    "forwarding: no connection to it is known yet: try again");
	std::atomic<bool> is_given_up = false;
	const ForwardingWatch watch = [&](const std::function<void()> &give_up) {
		LeaderCalls &calls = hop_channels->leader_calls([this] {
			return std::make_unique<LeaderCalls>(
				*store, [this](consensus::NodeId each) { return is_connected(each); },
				options.store.timing.election);
		});
		const auto cancel = [&is_given_up, give_up] {
			is_given_up = true;
			give_up();
		};
		return std::make_shared<LeaderCalls::Call>(calls, node, request.is_retryable, cancel);
	};
	ForwardingTimes times;
	if (!is_connected(node))
		times.connect = forwarding_lost_patience;
	auto reply = forward_watched(lease.channel, request, times,
				     is_for_leader(request) ? watch : ForwardingWatch());
	if (!reply && is_given_up)
		return fail(reply.error().kind, reply.error().kind == ErrorKind::conflict
							? "it leads no longer, and did nothing"
							: "it leads no longer, and has not answered: whether "
							  "it did what was asked is unknown");
	if (!reply)
		return reply;
	constexpr int gateway_timeout = 504; // this one's call may still be under way
	if (!reply->stream && reply->status != gateway_timeout)
		hop_channels->give_back(std::move(lease), std::chrono::steady_clock::now());
	return reply;
}

} // namespace neuwerk::cluster

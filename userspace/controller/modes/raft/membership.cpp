// Starts a cluster member, and reports its state and that of its peers.
#include "controller/modes/raft/membership.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/raft/administration.h"
#include "cluster/pki/certificate_renewal.h"
#include "store/consensus/leader_timeout.h"
#include "controller/modes/raft/forwarded_streams.h"
#include "controller/diagnosis/metrics.h"
#include "controller/recovery/joining.h"
#include "store/identity/identity.h"

#include <boost/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <thread>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;
using namespace std::chrono_literals;

namespace {

// How often a node that joined checks whether the cluster's records have come.
constexpr auto records_period = 50ms;
// A request with X-Cluster-Min-Index waits this long for that index.
constexpr auto index_timeout = 2s;
constexpr auto index_period = 2ms;
constexpr std::int64_t ms_per_s = 1000;

std::string role_of(cluster::MemberView::Standing standing)
{
	switch (standing) {
	case cluster::MemberView::Standing::leader:
		return "leader";
	case cluster::MemberView::Standing::voter:
		return "follower";
	case cluster::MemberView::Standing::learner:
	case cluster::MemberView::Standing::outside:
		break;
	}
	return "learner";
}

std::vector<std::string> warnings_of(const api::ClusterState &state, std::int64_t now_s)
{
	std::vector<std::string> warnings;
	if (state.voter_count == 1)
		warnings.emplace_back("one voter: not highly available");
	else if (state.voter_count % 2 == 0)
		warnings.push_back(
			text(state.voter_count,
			     " voters: an even number tolerates no more failures than one voter fewer"));
	const std::size_t present = state.connected_voter_count();
	if (present < state.voter_count && present >= state.quorum)
		warnings.push_back(text(present, " of ", state.voter_count, " voters answer: quorum margin ",
					present - state.quorum));
	for (const api::ClusterNode &node : state.nodes)
		if (node.expires_s && *node.expires_s - now_s < cluster::expiry_warning_s)
			warnings.push_back(text("the certificate of node ", node.node_id,
						*node.expires_s < now_s ? " has expired on " : " expires ",
						format_time(*node.expires_s * ms_per_s)));
	for (const api::ClusterNode &node : state.nodes)
		if (const auto offset_ms = node.clock_offset_ms;
		    offset_ms && std::abs(*offset_ms) > clock_offset_limit_ms)
			warnings.push_back(text("the clock of node ", node.node_id, " is ",
						describe_offset(*offset_ms), " those of the others"));
	if (state.raft_view.leader.empty())
		warnings.emplace_back("no leader is known: writes are refused");
	return warnings;
}

// The values of this node that links provide for its peers.
struct Own {
	std::int64_t clock_offset_ms; // from the median
	cluster::PolicyReport policy;
};

std::optional<cluster::PolicyReport> policy_of(const cluster::MemberView &view, const Own &own)
{
	if (view.is_self)
		return own.policy;
	return view.link ? view.link->policy : std::nullopt;
}

api::ClusterNode node_of(const cluster::MemberView &view, const Own &own)
{
	api::ClusterNode node;
	node.node_id = view.record.node_id;
	node.raft_id = std::to_string(view.record.raft_id);
	node.endpoint = view.record.endpoint;
	node.join_endpoint = view.record.join_endpoint;
	node.role = role_of(view.standing);
	node.is_voter = view.standing == cluster::MemberView::Standing::leader ||
			view.standing == cluster::MemberView::Standing::voter;
	node.is_self = view.is_self;
	node.status = std::string(name_of(view.record.status));
	node.matched = view.matched;
	node.connected = view.is_self || (view.link && view.link->connected);
	node.expires_s = view.record.not_after_s;
	if (view.link && view.link->round_trip)
		node.heard_ms = static_cast<std::uint64_t>(
			std::chrono::duration_cast<std::chrono::milliseconds>(*view.link->round_trip)
				.count());
	if (view.link && view.link->clock_ahead)
		node.clock_offset_ms = view.link->clock_ahead->count() + own.clock_offset_ms;
	if (view.is_self)
		node.clock_offset_ms = own.clock_offset_ms;
	if (const auto policy = policy_of(view, own)) {
		node.enforced_revision = policy->enforced;
		node.policy_fault = policy->fault;
		node.version = policy->version;
	}
	if (view.link)
		node.last_error = view.link->last_error;
	return node;
}

} // namespace

Result<std::unique_ptr<Membership>> Membership::open(Options given)
{
	std::unique_ptr<Membership> self(new Membership);
	self->now_ms_ = given.now_ms;
	const ClusterConfig &config = given.config;
	cluster::MemberOptions options = member_options_of(config);
	options.store = std::move(given.store);
	options.store.timing = timing_of(config.profile);
	self->election_timeout_ = options.store.timing.election;
	options.now_ms = std::move(given.now_ms);
	options.wait = given.wait;
	options.on_damage = std::move(given.on_damage);
	options.on_waiting = std::move(given.on_waiting);
	options.min_voters = config.min_voters;
	options.desired_voters = config.desired_voters;
	options.clock_correction_ms = [](const std::vector<std::int64_t> &ahead_ms) {
		return compare_clocks(ahead_ms).correction_ms;
	};
	options.certificate_life_s = config.certificate_life_s;
	auto root = NW_TRY(cluster::RootKey::of(given.sealing.secret));
	options.root_key.emplace(std::move(root));
	options.on_forwarded = [raw = self.get()](const cluster::ForwardedRequest &request) {
		return raw->answer(request);
	};
	options.policy = [raw = self.get()] { return raw->policy_.own(); };
	self->member_ = NW_TRY(cluster::Member::start(std::move(options), given.files));
	while (!self->member_->has_records())
		if (!given.wait(records_period))
			return fail(ErrorKind::unavailable, "stopped before the cluster's records came");
	NW_TRY(self->root_key());
	return self;
}

Result<std::string> Membership::root_key() const
{
	return member_->root_key().transform(
		[](const cluster::RootKey &key) { return std::string(key.bytes()); });
}

Membership::~Membership()
{
	stop();
}

void Membership::stop()
{
	server_ = nullptr;
	if (member_)
		member_->stop();
}

void Membership::hand_over()
{
	if (!raft_view().leads)
		return;
	if (const auto asked = member_->store().consensus().transfer_leadership(0); !asked)
		log::info(text("leadership stays until the end: ", asked.error().what));
}

api::RaftView Membership::raft_view() const
{
	const consensus::Status status = member_->store().status();
	api::RaftView raft_view;
	raft_view.leads = status.role == consensus::Role::leader;
	raft_view.index = status.applied_index;
	if (raft_view.leads)
		raft_view.leader = member_->identity().node_id;
	else if (status.leader != 0)
		raft_view.leader = member_->node_id_of(status.leader).value_or("");
	return raft_view;
}

api::RaftView Membership::await_leader(const std::string &last) const
{
	const auto deadline =
		std::chrono::steady_clock::now() + consensus::patience_without_leader * election_timeout_;
	api::RaftView now = raft_view();
	while (!now.leads && (now.leader.empty() || now.leader == last) &&
	       std::chrono::steady_clock::now() < deadline) {
		std::this_thread::sleep_for(index_period);
		now = raft_view();
	}
	return now;
}

std::optional<std::string> Membership::lost_leader(consensus::NodeId leader) const
{
	for (const cluster::PeerStatus &peer : member_->peers())
		if (peer.node == leader)
			return peer.connected ? std::nullopt
					      : std::optional(text("no connection to the leader at ",
								   peer.endpoint, ": ", peer.last_error));
	return "the leader is no member that this node knows: was it removed?";
}

// A node that was removed while it was down learns that only from the errors of its links.
std::optional<std::string> Membership::refusal() const
{
	constexpr std::string_view remedy = "`neuwerkctl node reset-identity`";
	const std::string self = text("of node ", member_->identity().node_id);
	for (const cluster::PeerStatus &peer : member_->peers())
		if (const std::string &why = peer.last_error; why.contains(self))
			return text("the other members refuse this node: ", why,
				    why.contains(remedy) ? ""
							 : text(": if it was removed or replaced, ", remedy,
								" makes it a new one"));
	return std::nullopt;
}

// A leader without a quorum steps down, and a follower forgets a leader that is silent for an election
// timeout.
ClusterHealth Membership::health() const
{
	const consensus::Status status = member_->store().status();
	ClusterHealth health;
	const auto &voters = status.configuration.voters;
	if (status.role == consensus::Role::leader)
		health.cluster = text("leads in term ", status.term);
	else if (status.leader == 0)
		health.fault = text("no leader is known in term ", status.term, ": ",
				    status.detail.empty() ? "is a majority of the voters reachable?"
							  : status.detail);
	else if (std::ranges::find(voters, status.leader) == voters.end())
		health.fault = "the leader is not one of the voters: an old configuration";
	else if (const auto lost = lost_leader(status.leader))
		health.fault = *lost; // A learner remembers a leader that it cannot reach.
	else
		health.cluster = text("follows ", member_->node_id_of(status.leader).value_or("?"),
				      " in term ", status.term);
	if (!health.fault.empty())
		health.fault = refusal().value_or(health.fault);
	const std::int64_t left_s = member_->certificate_ends_s() - now_ms_() / ms_per_s;
	const std::string end = format_time(member_->certificate_ends_s() * ms_per_s);
	if (left_s < 0)
		health.certificate_fault = text("the node's certificate has expired on ", end);
	else if (left_s < cluster::expiry_warning_s)
		health.certificates =
			text("the node's certificate expires ", end, ": it should have renewed");
	else
		health.certificates = text("valid until ", end);
	health.certificate_warns = left_s < cluster::expiry_warning_s;
	health.clock = clock();
	cluster::Margin margin = member_->administration().margin();
	health.losses_survived = margin.losses;
	health.loss_warning = std::move(margin.warning);
	health.late_policy = policy_.late_revision();
	const std::lock_guard lock(mismatch_mutex_);
	if (health.fault.empty() && mismatch_is_fault_)
		health.fault = mismatch_;
	return health;
}

Result<api::ClusterState> Membership::state() const
{
	const auto members = NW_TRY(member_->administration().members());
	const auto plan = member_->administration().plan(); // a fault is one of warnings()
	const consensus::Status status = member_->store().status();
	api::ClusterState state;
	state.cluster_id = member_->identity().cluster_id;
	state.epoch = member_->identity().epoch;
	state.self = member_->identity().node_id;
	state.raft_view = raft_view();
	state.term = status.term;
	state.last_index = status.last_index;
	state.commit_index = status.commit_index;
	state.voter_count = status.configuration.voters.size();
	state.quorum = state.voter_count / 2 + 1;
	state.lag_limit_entries = cluster::caught_up_entries;
	state.plan = plan && !plan->empty() ? *plan : member_->administration().ca_rotation();
	const Own own{.clock_offset_ms = clock().offset_ms, .policy = policy_.own()};
	for (const cluster::MemberView &view : members)
		state.nodes.push_back(node_of(view, own));
	state.policy_revision = std::max(own.policy.known, newest_peer_revision(*member_));
	state.removed = member_->administration().removed().value_or(std::vector<std::string>{});
	state.warnings = member_->administration().warnings();
	const cluster::Margin margin = member_->administration().margin();
	state.losses_survived = margin.losses;
	if (!margin.warning.empty())
		state.warnings.push_back(margin.warning);
	std::ranges::move(warnings_of(state, now_ms_() / ms_per_s), std::back_inserter(state.warnings));
	const std::lock_guard lock(mismatch_mutex_);
	if (!mismatch_.empty())
		state.warnings.push_back(mismatch_);
	return state;
}

ClockHealth Membership::clock() const
{
	std::vector<std::int64_t> ahead_ms;
	for (const cluster::PeerStatus &peer : member_->peers())
		if (peer.clock_ahead)
			ahead_ms.push_back(peer.clock_ahead->count());
	return compare_clocks(ahead_ms);
}

ClusterNumbers Membership::numbers() const
{
	ClusterNumbers numbers;
	for (const cluster::PeerStatus &peer : member_->peers()) {
		PeerNumbers &added = numbers.peers.emplace_back();
		added.node_id = member_->node_id_of(peer.node).value_or(std::to_string(peer.node));
		added.errors = peer.errors;
		added.round_trips = peer.round_trips;
	}
	numbers.certificate_left_s = static_cast<double>(member_->certificate_ends_s()) -
				     static_cast<double>(now_ms_()) / ms_per_s;
	numbers.clock_offset_s = static_cast<double>(clock().offset_ms) / ms_per_s;
	return numbers;
}

void Membership::report_policy(cluster::PolicyReport report)
{
	policy_.update(std::move(report), newest_peer_revision(*member_), election_timeout_);
}

std::vector<std::string> Membership::wait_for_policy(std::uint64_t revision)
{
	return wait_for_peers(*member_, revision);
}

void Membership::report_mismatch(std::string mismatch, bool is_fault)
{
	const std::lock_guard lock(mismatch_mutex_);
	mismatch_ = std::move(mismatch);
	mismatch_is_fault_ = is_fault;
}

// Polls, because an entry without changes triggers no watch.
bool Membership::wait_for(std::uint64_t index)
{
	const auto deadline = std::chrono::steady_clock::now() + index_timeout;
	while (member_->store().applied_index() < index) {
		if (std::chrono::steady_clock::now() > deadline)
			return false;
		std::this_thread::sleep_for(index_period);
	}
	return true;
}

Result<std::vector<std::string>> Membership::remove_member(const std::string &id, bool force,
							   const std::string &actor)
{
	return member_->administration().remove(id, force, actor);
}

Result<std::vector<std::string>> Membership::replace_voters(const std::vector<std::string> &ids, bool force,
							    const std::string &actor)
{
	return member_->administration().replace_voters(ids, force, actor);
}

Result<std::string> Membership::administer(const std::string &verb, const std::string &argument,
					   const std::string &actor)
{
	cluster::Administration &administration = member_->administration();
	if (verb == "token-list")
		return administration.token_list();
	if (verb == "token-reseal")
		return administration.token_reseal(actor);
	if (verb == "token-drop")
		return administration.token_drop(argument, actor);
	if (verb == "ca-show")
		return administration.ca_show();
	if (verb == "ca-rotate")
		return administration.ca_rotate(argument, actor);
	if (verb == "plan-clear")
		return administration.plan_clear(actor);
	if (verb == "cert-renew") {
		NW_TRY(member_->renew_certificate());
		return json::serialize(
			json::object{{"expires", format_time(member_->certificate_ends_s() * ms_per_s)}});
	}
	return fail(ErrorKind::not_found, text("cluster: no such verb: ", verb));
}

Result<api::Response> Membership::pass(const std::string &node_id, const api::PassedRequest &passed)
{
	cluster::ForwardedRequest request;
	request.method = passed.method;
	request.path = passed.request.path;
	request.query = passed.request.query;
	request.headers = passed.request.headers;
	request.body = passed.request.body;
	request.peer = passed.request.peer;
	request.is_local = passed.is_local;
	request.is_retryable = passed.is_retryable;
	auto reply = NW_TRY(member_->forward(node_id, request));
	api::Response response{.status = reply.status,
			       .body = std::move(reply.body),
			       .content_type = std::move(reply.content_type),
			       .headers = std::move(reply.headers),
			       .stream = nullptr};
	if (reply.stream)
		response.stream = as_source(std::move(reply.stream));
	return response;
}

// A node knows its own address best: its configuration may name a load balancer or another port.
Result<std::string> Membership::address_of(const std::string &node_id)
{
	api::PassedRequest question{.method = "GET", .request = {}, .is_local = true};
	question.request.path = "/api/v1/cluster/info";
	const auto answer = NW_TRY(pass(node_id, question));
	boost::system::error_code error;
	const json::value info = json::parse(answer.body, error);
	const auto *address = error ? nullptr : info.find_pointer("/external_url", error);
	if (!address || !address->is_string())
		return fail(ErrorKind::unavailable,
			    text("node ", node_id, " does not say where its API is: status ", answer.status));
	return std::string(address->get_string());
}

cluster::ForwardedReply Membership::answer(const cluster::ForwardedRequest &request) const
{
	api::Server *const server = server_;
	if (!server)
		return {.status = 503,
			.content_type = "application/json",
			.headers = {{"Retry-After", "1"}},
			.body = R"({"error":"this node is starting or stopping"})",
			.stream = nullptr};
	api::PassedRequest passed;
	passed.method = request.method;
	passed.request.path = request.path;
	passed.request.query = request.query;
	passed.request.headers = request.headers;
	passed.request.body = request.body;
	passed.request.peer = request.peer;
	passed.is_local = request.is_local;
	api::Response response = server->answer(std::move(passed));
	cluster::ForwardedReply reply{.status = response.status,
				      .content_type = std::move(response.content_type),
				      .headers = std::move(response.headers),
				      .body = std::move(response.body),
				      .stream = nullptr};
	if (response.stream)
		reply.stream = as_forwarded_stream(std::move(response.stream));
	return reply;
}

} // namespace neuwerk::daemon

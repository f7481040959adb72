// Handles the parent's side of a stream: Connect, reports and closing.
#include "cluster/distribution/distributor.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::distribution {

namespace {

constexpr Duration sweep_period = std::chrono::seconds(1);
constexpr std::size_t said_limit_bytes = fleet_node_limit_bytes * 3 / 4; // the parent adds the rest

} // namespace

Distributor::Distributor(const Clock &clock, AdmissionRules rules, DistributorLimits limits)
    : clock_(clock), rules_(std::move(rules)), limits_(limits)
{
}

Distributor::StreamId Distributor::opened(Downlink &link, PeerCertificate peer)
{
	const std::scoped_lock lock(mutex_);
	const StreamId id = ++last_id_;
	Stream &stream =
		streams_[id] = {.id = id, .link = &link, .peer = std::move(peer), .since = clock_.now()};
	if (streams_.size() > limits_.stream_count)
		end(stream, {StatusCode::resource_exhausted, text("this node serves ", limits_.stream_count,
								  " streams, which is its limit")});
	return id;
}

void Distributor::received(StreamId id, v1::NodeMessage message)
{
	const std::scoped_lock lock(mutex_);
	const auto found = streams_.find(id);
	if (found == streams_.end())
		return;
	Stream &stream = found->second;
	const bool is_first = stream.node_id.empty();
	if (is_first != message.has_connect())
		end(stream,
		    {StatusCode::invalid_argument, is_first ? "first message must be ConnectRequest"
							    : "only the first message is a ConnectRequest"});
	else if (message.has_observations())
		keep_observations(stream, *message.mutable_observations());
	else if (message.has_lost_trust())
		keep_lost_trust(*message.mutable_lost_trust());
	else if (message.has_intermediate_request())
		keep_request(stream, *message.mutable_intermediate_request());
	else if (!message.has_behind() && message.ByteSizeLong() > said_limit_bytes)
		end(stream, {StatusCode::invalid_argument,
			     text("a report has at most ", said_limit_bytes, " bytes")});
	else if (message.has_connect())
		connect(stream, *message.mutable_connect());
	else if (message.has_lists_report())
		lists_.take_report(id, message.lists_report());
	else if (message.has_heartbeat())
		take_report(stream, *message.mutable_heartbeat(), false);
	else if (message.has_answer())
		take_report(stream, *message.mutable_answer(), true);
	else if (message.has_behind() && fleet_.at(stream.node_id).node().is_relay())
		for (v1::FleetNode &node : *message.mutable_behind()->mutable_nodes())
			fleet_.relayed(std::move(node), stream.node_id, clock_.now());
	pump();
}

void Distributor::connect(Stream &stream, v1::Connect &connect)
{
	const std::string node_id = connect.node().node_id();
	auto refused = check_revocation(welcome_.directives(), stream.peer, node_id);
	if (!refused)
		refused = check_identity(rules_, stream.peer, connect.node(),
					 fleet_.find(node_id, clock_.now()));
	if (refused && refused->code == StatusCode::already_exists)
		streams_.at(by_node_.at(node_id)).rival = std::make_unique<v1::NodeFacts>(connect.node());
	if (refused)
		return end(stream, *refused); // an unverified peer must not change the node's entry
	if (const auto old = by_node_.find(node_id); old != by_node_.end())
		end(streams_.at(old->second), {StatusCode::aborted, "this node has opened another stream"});
	v1::FleetNode *node = fleet_.heard(node_id, clock_.now());
	if (!node)
		return end(stream, {StatusCode::resource_exhausted, "the table of nodes is full"});
	node->mutable_node()->Swap(connect.mutable_node());
	node->mutable_report()->Swap(connect.mutable_report());
	node->set_serial(stream.peer.serial);
	*node->mutable_certificate() = stream.peer.validity;
	node->clear_clone();
	node->set_is_bound(!stream.peer.node_id.empty());
	node->set_is_open(true);
	node->clear_has_left();
	node->clear_rejection();
	node->clear_via();
	stream.node_id = node_id;
	by_node_[node_id] = stream.id;

	refused = check_version(rules_, node->node().version());
	if (!refused)
		refused = check_depth(welcome_.depth(), node->node().is_relay());
	if (refused)
		return end(stream, *refused);
	send_welcome(stream);
	send_trust(stream);
	send_secrets(stream);
	*connect.mutable_node() = node->node();
	lists_.add(stream.id, connect, [link = stream.link](Frame frame) { link->send(std::move(frame)); });
	enqueue(stream, new_nodes_);
}

void Distributor::take_report(Stream &stream, v1::Report &report, bool is_answer)
{
	v1::FleetNode &node = *fleet_.heard(stream.node_id, clock_.now());
	if (const auto rival = std::exchange(stream.rival, nullptr))
		fleet_.note_clone(*rival, clock_.now());
	// The node cannot know the release of a forged or replaced bundle.
	if (report.has_refusal())
		*report.mutable_refusal()->mutable_release() =
			is_answer ? node.sent() : node.report().refusal().release();
	node.mutable_report()->Swap(&report);
	if (is_answer && stream.push == Stream::Push::unanswered)
		answered(stream);
}

// A node reports for itself, and a relay also for the nodes behind it.
void Distributor::keep_observations(Stream &stream, v1::Observations &observations)
{
	const std::string &id = observations.node_id();
	if (!fleet_.contains(id) || root_of(fleet_.at(id)) != stream.node_id)
		return;
	stream.unanswered_query_count = 0;
	if (observations.query_id() != 0)
		queries_.add(std::move(observations));
	else
		observations_.put(std::move(observations), clock_.now());
}

std::size_t Distributor::send_query(const v1::HistoryQuery &query)
{
	v1::ControlMessage message;
	*message.mutable_query() = query;
	const Frame frame = std::make_shared<const std::string>(message.SerializeAsString());
	const v1::Fleet known = fleet();
	const std::scoped_lock lock(mutex_);
	if (!queries_.open(query, clock_.now()))
		return 0;
	std::set<std::string> asked;
	for (auto &[id, stream] : streams_) {
		// Queries that pile up on a slow link would end its stream.
		if (stream.node_id.empty() || stream.push == Stream::Push::unanswered ||
		    stream.unanswered_query_count++ >= QueryTable::limit_count)
			continue;
		stream.link->send(frame);
		asked.insert(stream.node_id);
	}
	return std::ranges::count_if(known.nodes(), [&](const v1::FleetNode &node) {
		return !is_stale(node) && asked.contains(root_of(node));
	});
}

std::optional<v1::Observations> Distributor::take_answer(std::uint64_t query_id)
{
	const std::scoped_lock lock(mutex_);
	return queries_.take(query_id);
}

void Distributor::keep_lost_trust(v1::SignedTrustList &trust)
{
	if (lost_trust_.size() < limits_.lost_trust_count &&
	    std::ranges::count(lost_trust_, trust.signature(), &v1::SignedTrustList::signature) == 0)
		lost_trust_.push_back(std::move(trust));
}

// Lists would pile up behind a bundle on a slow link, so such a stream gets the list after its answer.
void Distributor::send_trust(Stream &stream)
{
	if (!stream.node_id.empty() && stream.push != Stream::Push::unanswered && stream.trust != trust_)
		stream.link->send(stream.trust = trust_);
}

void Distributor::offer_trust(const v1::SignedTrustList &trust)
{
	v1::ControlMessage message;
	*message.mutable_trust() = trust;
	const std::scoped_lock lock(mutex_);
	trust_ = std::make_shared<const std::string>(message.SerializeAsString());
	for (auto &[id, stream] : streams_)
		send_trust(stream);
}

// A parent that is cut off may have missed a revocation. The next sweep sends what must wait.
void Distributor::send_secrets(Stream &stream)
{
	if (!stream.node_id.empty() && stream.push != Stream::Push::unanswered && knows_revocations_ &&
	    !welcome_.is_cut_off() && stream.secrets != secrets_)
		stream.link->send(stream.secrets = secrets_);
}

void Distributor::offer_secrets(const v1::InjectedSecrets &secrets)
{
	v1::ControlMessage message;
	*message.mutable_secrets() = secrets;
	std::string frame = message.SerializeAsString();
	const std::scoped_lock lock(mutex_);
	if (secrets_ && *secrets_ == frame)
		return;
	secrets_ = std::make_shared<const std::string>(std::move(frame));
	for (auto &[id, stream] : streams_)
		send_secrets(stream);
}

void Distributor::offer_lists(SignedLists lists)
{
	const std::scoped_lock lock(mutex_);
	lists_.offer(std::move(lists));
}

void Distributor::send_welcome(Stream &stream)
{
	v1::ControlMessage message;
	v1::Welcome &welcome = *message.mutable_welcome();
	welcome.set_depth(welcome_.depth());
	welcome.set_is_cut_off(welcome_.is_cut_off());
	welcome.set_signing_key(welcome_.signing_key());
	welcome.set_adopts(welcome_.adopts());
	if (welcome_.key_changes().changes_size() != 0)
		*welcome.mutable_key_changes() = welcome_.key_changes();
	welcome.set_finding_limit(std::min(welcome_.finding_limit(), finding_limit_));
	if (announced_ca_)
		welcome.mutable_interception_ca()->set_fingerprint(*announced_ca_);
	welcome.set_offers_lists(true);
	welcome.set_accepts_rule_hits(true);
	welcome.set_has_bundle(offer_.newest != nullptr);
	if (fleet_.at(stream.node_id).node().is_relay())
		*welcome.mutable_directives() = welcome_.directives();
	else if (std::ranges::binary_search(welcome_.directives().drained(), stream.node_id))
		welcome.mutable_directives()->add_drained(stream.node_id);
	auto frame = std::make_shared<const std::string>(message.SerializeAsString());
	if (const std::uint64_t hash = hash_of(*frame); std::exchange(stream.welcome_hash, hash) != hash)
		stream.link->send(std::move(frame));
}

void Distributor::welcome_with(v1::Welcome welcome)
{
	const std::scoped_lock lock(mutex_);
	knows_revocations_ = true;
	if (welcome.SerializeAsString() == welcome_.SerializeAsString())
		return;
	welcome_ = std::move(welcome);
	// A control plane watches Kubernetes itself, also without a leader.
	lists_.set_current(sets::ListKind::feed, !welcome_.is_cut_off());
	lists_.set_current(sets::ListKind::scope, !welcome_.is_cut_off() || welcome_.depth() == 0);
	for (auto next = streams_.begin(); next != streams_.end();) {
		Stream &stream = next++->second;
		if (const auto revoked = check_revocation(welcome_.directives(), stream.peer, stream.node_id))
			end(stream, *revoked);
		else if (!stream.node_id.empty())
			send_welcome(stream);
	}
}

void Distributor::end(Stream &stream, const Status &status)
{
	numbers_.rejections[name_of(status.code)]++;
	if (!stream.node_id.empty())
		fleet_.edit(stream.node_id).set_rejection(status.what);
	stream.link->close(status);
	forget(stream);
}

void Distributor::forget(Stream &stream)
{
	settle(stream);
	lists_.remove(stream.id);
	if (by_node_.erase(stream.node_id) != 0)
		fleet_.closed(stream.node_id, clock_.now());
	streams_.erase(StreamId{stream.id});
}

void Distributor::closed(StreamId id)
{
	const std::scoped_lock lock(mutex_);
	if (const auto found = streams_.find(id); found != streams_.end())
		forget(found->second);
}

void Distributor::tick()
{
	const std::scoped_lock lock(mutex_);
	lists_.tick();
	activate_offer();
	if (const Instant now = clock_.now(); now >= sweep_due_)
		sweep(now);
	pump();
}

void Distributor::sweep(Instant now)
{
	sweep_due_ = now + sweep_period;
	const std::uint32_t finding_limit = finding_limit_for(fleet_.size());
	const bool has_new_limit = std::exchange(finding_limit_, finding_limit) != finding_limit;
	for (auto next = streams_.begin(); next != streams_.end();) {
		Stream &stream = next++->second;
		if (has_new_limit && !stream.node_id.empty())
			send_welcome(stream);
		send_secrets(stream);
		const Duration waited = now - stream.since;
		if (waited >= limits_.window_timeout)
			window_bytes_ -= std::exchange(stream.window_bytes, 0);
		if (stream.node_id.empty() && waited >= limits_.connect_timeout)
			end(stream, {StatusCode::deadline_exceeded, "no ConnectRequest came"});
		else if (stream.push == Stream::Push::unanswered && waited >= limits_.answer_timeout)
			end(stream, {StatusCode::deadline_exceeded, "the last bundle was never answered"});
		else if (stream.retry_at && now >= *stream.retry_at)
			enqueue(stream, new_nodes_);
	}
	for (auto *queue : {&queue_, &new_nodes_})
		std::erase_if(*queue, [&](StreamId id) { return !streams_.contains(id); });
	fleet_.forget_old(now);
	observations_.keep_only(fleet_);
}

v1::Fleet Distributor::fleet(std::optional<ObservedPart> part) const
{
	const std::scoped_lock lock(mutex_);
	v1::Fleet fleet = fleet_.all(clock_.now());
	if (part)
		observations_.copy_to(fleet, *part, clock_.now());
	return fleet;
}

void Distributor::forget_node(const std::string &node_id)
{
	const std::scoped_lock lock(mutex_);
	fleet_.forget_if_stale(node_id, clock_.now());
}

DistributorNumbers Distributor::numbers() const
{
	const std::scoped_lock lock(mutex_);
	DistributorNumbers numbers = numbers_;
	numbers.streams = by_node_.size();
	numbers.stale_nodes = fleet_.stale_count(clock_.now());
	return numbers;
}

v1::Fleet Distributor::take_updates()
{
	const std::scoped_lock lock(mutex_);
	return fleet_.take_updates(clock_.now());
}

void Distributor::mark_all_updated()
{
	const std::scoped_lock lock(mutex_);
	fleet_.mark_all_updated();
	observations_.mark_all_updated();
}

std::optional<v1::Observations> Distributor::take_observations()
{
	const std::scoped_lock lock(mutex_);
	if (auto answer = queries_.take(std::nullopt))
		return answer;
	return observations_.take_update(clock_.now());
}

std::vector<v1::SignedTrustList> Distributor::take_lost_trust()
{
	const std::scoped_lock lock(mutex_);
	return std::exchange(lost_trust_, {});
}

} // namespace neuwerk::distribution

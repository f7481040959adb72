// Implements the Raft transport: drives the links, the snapshot senders and the listener from one clock.
#include "cluster/raft/transport/transport.h"

#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/transport/codec.h"
#include "cluster/raft/transport/grpc_streams.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <thread>

namespace neuwerk::cluster {

namespace {

constexpr int ticks_per_timeout = 16;
constexpr Duration shortest_tick = std::chrono::milliseconds(5);
constexpr Duration longest_tick = std::chrono::milliseconds(50);
constexpr int timeouts_to_keep = 2; // an abandoned part is kept for this multiple of snapshot_timeout

struct Peer {
	std::shared_ptr<Link> link;
	std::shared_ptr<SnapshotSender> sender;
};

Result<Identity> read_identity(const TransportOptions &options)
{
	SystemFiles files;
	Identity identity;
	for (const auto &[path, content] :
	     {std::pair(&options.certificate_path, &identity.certificate),
	      std::pair(&options.key_path, &identity.key), std::pair(&options.ca_path, &identity.ca)}) {
		*content = NW_TRY(files.read(*path));
	}
	for (const auto &[path, pem] : {std::pair(&options.certificate_path, &identity.certificate),
					std::pair(&options.ca_path, &identity.ca)})
		if (const auto end_s = crypto::not_after(*pem); !end_s)
			return fail(ErrorKind::invalid_argument, text(*path, ": ", end_s.error().what));
	return identity;
}

Result<> check(const TransportOptions &options)
{
	const auto refuse = [](std::string_view what) {
		return fail(ErrorKind::invalid_argument, text("cluster transport: ", what));
	};
	const TransportLimits &limits = options.limits;
	if (options.self == 0)
		return refuse("this node has no raft id");
	if (crypto::canonical_uuid(options.cluster_id) != options.cluster_id)
		return refuse(text("cluster id '", options.cluster_id, "' is no UUID"));
	if (options.election_timeout <= Duration::zero())
		return refuse("the election timeout is not positive");
	if (limits.piece_bytes < 1024 || limits.piece_bytes > snapshot_chunk_limit_bytes)
		return refuse("piece_bytes is not 1 KiB to 1 MiB");
	if (limits.snapshot_chunk_bytes == 0 || limits.snapshot_chunk_bytes > snapshot_chunk_limit_bytes)
		return refuse("image_chunk_bytes is not 1 byte to 1 MiB");
	return {};
}

class GrpcTransport final : public Transport {
public:
	GrpcTransport(TransportOptions options, TransportEvents events, SnapshotStaging images)
	    : hub_(std::move(options), std::move(events), std::move(images)), streams_(hub_), snapshots_(hub_)
	{
		hub_.on_peer_seen = [this](NodeId node) { hurry(node); };
	}
	~GrpcTransport() override
	{
		stop();
	}

	Result<> open();
	[[nodiscard]] Endpoint endpoint() const override
	{
		return endpoint_;
	}
	void send(consensus::Message message) override;
	void take_back() override
	{
		hub_.take_back_count++;
	}
	[[nodiscard]] std::shared_ptr<grpc::ChannelInterface> channel_to(consensus::NodeId node) override;
	void set_peers(const std::map<consensus::NodeId, std::string> &endpoints) override;
	void close_peer(consensus::NodeId node) override;
	[[nodiscard]] Result<> reload() override;
	[[nodiscard]] std::vector<PeerStatus> peers() const override;
	void stop() override;

private:
	using NodeId = consensus::NodeId;

	[[nodiscard]] Peer make_peer(NodeId node, const std::string &endpoint);
	[[nodiscard]] std::optional<Peer> find(NodeId node) const;
	[[nodiscard]] Result<std::unique_ptr<Listener>> listen(const Identity &identity, bool is_first);
	[[nodiscard]] std::vector<Peer> all_peers(); // also drops the finished peers
	void hurry(NodeId node);
	void run();

	Hub hub_;
	LiveStreams live_;
	InboundStreams streams_;
	InboundSnapshots snapshots_;
	std::unique_ptr<Dialer> dialer_;
	Endpoint endpoint_{};

	std::mutex renewing_; // serialises reload() and stop(); guards the next two members
	std::unique_ptr<Listener> listener_;
	std::thread closing_; // closes the previous listener

	mutable std::mutex mutex_; // guards the members below
	std::condition_variable stopped_;
	bool stopping_ = false;
	std::map<NodeId, Peer> peers_;
	std::vector<Peer> parting_;

	std::thread clockwork_;
};

Result<> GrpcTransport::open()
{
	auto identity = NW_TRY(read_identity(hub_.options));
	dialer_ = Dialer::make(identity, live_);
	endpoint_ = hub_.options.bind;
	listener_ = NW_TRY(listen(identity, true));
	endpoint_ = listener_->endpoint();
	clockwork_ = std::thread([this] { run(); });
	return {};
}

Result<std::unique_ptr<Listener>> GrpcTransport::listen(const Identity &identity, bool is_first)
{
	return Listener::open(endpoint_, is_first, identity, hub_.options, {streams_, snapshots_, live_});
}

void GrpcTransport::send(consensus::Message message)
{
	const auto peer = find(message.to);
	const bool is_snapshot = message.kind == consensus::MessageKind::snapshot;
	if (message.term > hub_.term)
		hub_.term = message.term;
	if (!peer) {
		if (is_snapshot)
			hub_.worker.post(
				[this, node = message.to] { hub_.events.on_snapshot_sent(node, false); });
		return;
	}
	if (is_snapshot)
		return peer->sender->send(std::move(message));
	const bool is_append = message.kind == consensus::MessageKind::append;
	peer->link->send(encode_message(std::move(message)), is_append);
}

std::shared_ptr<grpc::ChannelInterface> GrpcTransport::channel_to(NodeId node)
{
	const auto peer = find(node);
	if (!peer)
		return nullptr;
	PeerStatus status{};
	peer->link->fill(status);
	return dialer_->channel_to(status.endpoint);
}

void GrpcTransport::set_peers(const std::map<NodeId, std::string> &endpoints)
{
	const std::scoped_lock lock(mutex_);
	if (stopping_)
		return;
	for (auto peer = peers_.begin(); peer != peers_.end();) {
		const auto candidate = peer++;
		const auto kept = endpoints.find(candidate->first);
		if (kept != endpoints.end()) {
			candidate->second.link->move_to(kept->second);
			candidate->second.sender->move_to(kept->second);
			continue;
		}
		candidate->second.link->retire();
		candidate->second.sender->abort();
		parting_.push_back(std::move(candidate->second));
		peers_.erase(candidate);
	}
	for (const auto &[node, endpoint] : endpoints)
		if (node != hub_.options.self && !peers_.contains(node))
			peers_.emplace(node, make_peer(node, endpoint));
}

Peer GrpcTransport::make_peer(NodeId node, const std::string &endpoint)
{
	const auto exchange = [this](const std::string &to, std::shared_ptr<Link> link) {
		dialer_->exchange(to, std::move(link));
	};
	const auto install_image = [this](const std::string &to, std::shared_ptr<SnapshotSender> sender) {
		dialer_->install_image(to, std::move(sender));
	};
	return {std::make_shared<Link>(hub_, exchange, node, endpoint),
		std::make_shared<SnapshotSender>(hub_, install_image, node, endpoint)};
}

std::optional<Peer> GrpcTransport::find(NodeId node) const
{
	const std::scoped_lock lock(mutex_);
	const auto found = peers_.find(node);
	return found == peers_.end() || stopping_ ? std::nullopt : std::optional(found->second);
}

void GrpcTransport::close_peer(NodeId node)
{
	{
		const std::scoped_lock lock(mutex_);
		const auto found = peers_.find(node);
		if (found != peers_.end()) {
			found->second.link->abort();
			found->second.sender->abort();
			parting_.push_back(std::move(found->second));
			peers_.erase(found);
		}
	}
	streams_.for_each([&](InboundStream &stream) { stream.abort(node); });
	snapshots_.for_each([&](InboundSnapshot &stream) { stream.abort(node); });
}

Result<> GrpcTransport::reload()
{
	const std::scoped_lock renewing(renewing_);
	if (!listener_)
		return fail(ErrorKind::unavailable, "cluster transport: it was stopped");
	auto identity = NW_TRY(read_identity(hub_.options));
	auto listener = NW_TRY(listen(identity, false));
	dialer_->use(identity);
	if (closing_.joinable())
		closing_.join();
	streams_.for_each([](InboundStream &stream) { stream.leave(); });
	closing_ = std::thread([old = std::exchange(listener_, std::move(listener)).release(),
				within = hub_.options.limits.replace_within] {
		const std::unique_ptr<Listener> owned(old);
		owned->close(within);
	});
	for (const Peer &peer : all_peers())
		peer.link->renew();
	return {};
}

std::vector<PeerStatus> GrpcTransport::peers() const
{
	std::map<NodeId, Peer> peers;
	{
		const std::scoped_lock lock(mutex_);
		peers = peers_;
	}
	std::vector<PeerStatus> all;
	for (const auto &[node, peer] : peers) {
		PeerStatus status{};
		status.node = node;
		peer.link->fill(status);
		const InboundPeer &inbound_peer = const_cast<Hub &>(hub_).inbound_peer(node);
		status.feature_level = inbound_peer.feature_level;
		status.term = inbound_peer.term;
		status.received = inbound_peer.received;
		status.refused = inbound_peer.refused;
		status.received_snapshots = inbound_peer.received_snapshots;
		status.sent_snapshots = peer.sender->sent_snapshots();
		all.push_back(std::move(status));
	}
	return all;
}

std::vector<Peer> GrpcTransport::all_peers()
{
	const std::scoped_lock lock(mutex_);
	std::erase_if(parting_, [](const Peer &peer) {
		return peer.link->is_finished() && peer.sender->is_finished();
	});
	std::vector<Peer> all = parting_;
	for (const auto &[_, peer] : peers_)
		all.push_back(peer);
	return all;
}

void GrpcTransport::hurry(NodeId node)
{
	if (const auto peer = find(node))
		peer->link->hurry();
}

// Runs all timers on one thread.
void GrpcTransport::run()
{
	const Duration pause =
		std::clamp(hub_.options.election_timeout / ticks_per_timeout, shortest_tick, longest_tick);
	std::unique_lock lock(mutex_);
	while (!stopped_.wait_for(lock, pause, [&] { return stopping_; })) {
		lock.unlock();
		const Instant now = hub_.now();
		for (const Peer &peer : all_peers()) {
			peer.link->tick(now);
			peer.sender->tick(now);
		}
		streams_.for_each([&](InboundStream &stream) { stream.tick(now); });
		snapshots_.for_each([&](InboundSnapshot &stream) { stream.tick(now); });
		hub_.worker.post([this, now] { hub_.images.forget_abandoned(now); });
		live_.destroy_connections();
		lock.lock();
	}
}

void GrpcTransport::stop()
{
	{
		const std::scoped_lock lock(mutex_);
		stopping_ = true;
	}
	stopped_.notify_all();
	if (clockwork_.joinable())
		clockwork_.join();
	const std::scoped_lock renewing(renewing_);
	for (const Peer &peer : all_peers()) {
		peer.link->abort();
		peer.sender->abort();
	}
	streams_.for_each([](InboundStream &stream) { stream.abort(0); });
	snapshots_.for_each([](InboundSnapshot &stream) { stream.abort(0); });
	listener_.reset();
	if (closing_.joinable())
		closing_.join();
	live_.wait_for_none();
	hub_.worker.stop();
}

} // namespace

Result<std::unique_ptr<Transport>> Transport::start(TransportOptions options, TransportEvents events)
{
	NW_TRY(check(options));
	auto images = NW_TRY(SnapshotStaging::open(
		{options.staging_directory, options.limits.image_bytes, options.limits.free_bytes_min,
		 timeouts_to_keep * options.limits.snapshot_timeout, options.free_bytes}));
	auto transport =
		std::make_unique<GrpcTransport>(std::move(options), std::move(events), std::move(images));
	NW_TRY(transport->open());
	return transport;
}

} // namespace neuwerk::cluster

// Provides nodes for the transport tests: a CA, certificates, transports on loopback, and their recorded
// events.
#pragma once

#include "base/files.h"
#include "cluster/pki/test_sanitizers.h"
#include "cluster/raft/transport/transport.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <ctime>
#include <filesystem>
#include <mutex>
#include <set>

namespace neuwerk::cluster::testing {

using consensus::Message;
using consensus::MessageKind;
using consensus::NodeId;
using namespace std::chrono_literals;

inline const bool tls_1_3_only = (allow_only_tls_1_3(), true); // before any test starts a thread

inline const std::string cluster_id = "6c1a4a0e-4a8f-4f5e-9d0c-2f2d3c1b0a99";

// Advances on request, and slightly while a test waits, but then never faster than real time.
class SharedClock final : public Clock {
public:
	[[nodiscard]] Instant now() const override
	{
		return Instant(Duration(time_));
	}
	void advance(Duration by)
	{
		time_ += by.count();
	}

private:
	std::atomic<Duration::rep> time_ = Duration(1h).count();
};

inline crypto::Validity ten_minutes()
{
	const std::int64_t now_s = std::time(nullptr);
	return {now_s - 300, now_s + 300};
}

inline const crypto::Issued &the_ca()
{
	static const crypto::Issued ca = crypto::create_ca("Test CA", ten_minutes()).value();
	return ca;
}

struct TestCertificate {
	std::string pem, key_pem;
};

inline TestCertificate certify(NodeId node, const std::string &role = "voter",
			       const crypto::Issued &ca = the_ca())
{
	const std::string key = crypto::generate_private_key(crypto::KeyType::p256);
	crypto::Leaf leaf;
	leaf.common_name = std::to_string(node);
	leaf.organizational_unit = role;
	leaf.names = {"127.0.0.1"};
	leaf.validity = ten_minutes();
	return {crypto::issue_leaf(ca, crypto::public_key_of(key).value(), leaf).value(), key};
}

inline constexpr std::int64_t the_epoch_ms = 1'800'000'000'000;

struct Setup {
	NodeId self = 1;
	NodeId certified = 0;       // 0: self
	std::string role = "voter"; // in the certificate
	const crypto::Issued *ca = nullptr;
	std::string cluster = cluster_id;
	std::uint32_t feature_level = previous_release_level;
	std::uint32_t protocol_version = 1;
	std::uint16_t port = 0;
	Duration election_timeout = 30s;
	std::vector<std::shared_ptr<grpc::Service>> services = {};
	std::optional<std::uint64_t> free_bytes = std::uint64_t{1} << 40;
	TransportLimits limits{};
	std::int64_t clock_ms = 0; // its wall clock, beside the monotonic one of the test
	std::function<PolicyReport()> policy = {};
	std::function<void(TransportEvents &)> more = {}; // modifies the callbacks
};

class Node {
public:
	explicit Node(Setup setup = {}) : setup_(std::move(setup))
	{
		directory_ =
			std::filesystem::temp_directory_path() / ("nw-transport-" + crypto::random_uuid());
		std::filesystem::create_directories(directory_);
		write_identity();
		start();
	}
	~Node()
	{
		stop();
		std::filesystem::remove_all(directory_);
	}

	[[nodiscard]] Transport &link()
	{
		return *transport_;
	}
	[[nodiscard]] std::string endpoint() const
	{
		return format_endpoint(transport_->endpoint());
	}
	[[nodiscard]] std::string path(const std::string &name) const
	{
		return directory_ / name;
	}
	[[nodiscard]] TransportOptions options()
	{
		TransportOptions options;
		options.bind = {ipv4(0x7f000001), setup_.port};
		options.self = setup_.self;
		options.cluster_id = setup_.cluster;
		options.certificate_path = path("node.crt");
		options.key_path = path("node.key");
		options.ca_path = path("ca.crt");
		options.staging_directory = path("staging");
		options.election_timeout = setup_.election_timeout;
		options.feature_level = setup_.feature_level;
		options.protocol_version = setup_.protocol_version;
		options.limits = setup_.limits;
		options.services = setup_.services;
		options.clock = clock;
		options.policy = setup_.policy;
		options.now_ms = [this] {
			const auto since_start = clock->now().time_since_epoch();
			return the_epoch_ms + setup_.clock_ms +
			       std::chrono::duration_cast<std::chrono::milliseconds>(since_start).count();
		};
		options.free_bytes = [this](const std::string &) { return setup_.free_bytes; };
		return options;
	}
	void write_identity()
	{
		const crypto::Issued &ca = setup_.ca ? *setup_.ca : the_ca();
		const NodeId certified = setup_.certified ? setup_.certified : setup_.self;
		const TestCertificate certificate = certify(certified, setup_.role, ca);
		SystemFiles files;
		REQUIRE(files.write_synced(path("node.crt"), certificate.pem));
		REQUIRE(files.write_synced(path("node.key"), certificate.key_pem));
		REQUIRE(files.write_synced(path("ca.crt"), ca.certificate_pem));
	}
	void start()
	{
		auto started = Transport::start(options(), events());
		REQUIRE_MESSAGE(started, (started ? "" : started.error().what));
		transport_ = std::move(*started);
		setup_.port = transport_->endpoint().port; // the same after a restart
	}
	void stop()
	{
		if (transport_)
			transport_->stop();
		transport_.reset();
	}

	[[nodiscard]] PeerStatus status_of(NodeId node)
	{
		for (PeerStatus &status : transport_->peers())
			if (status.node == node)
				return std::move(status);
		FAIL("no such peer");
		return {};
	}
	[[nodiscard]] std::vector<Message> received()
	{
		const std::scoped_lock lock(mutex_);
		return received_;
	}
	[[nodiscard]] std::vector<consensus::Index> received_from(NodeId node)
	{
		const std::scoped_lock lock(mutex_);
		std::vector<consensus::Index> indexes;
		for (const Message &message : received_)
			if (message.from == node)
				indexes.push_back(message.index);
		return indexes;
	}

	// Waits until `holds`; gives up after a time that only a hanging test takes.
	template <typename Holds>
	[[nodiscard]] bool eventually(const Holds &holds)
	{
		constexpr auto timeout = 120s;
		const auto deadline = std::chrono::steady_clock::now() + timeout;
		while (!holds()) {
			if (std::chrono::steady_clock::now() > deadline)
				return false;
			std::unique_lock lock(mutex_);
			changed_.wait_for(lock, 1ms);
			clock->advance(1ms);
		}
		return true;
	}

	std::shared_ptr<SharedClock> clock = std::make_shared<SharedClock>();
	std::atomic<std::size_t> unreachable = 0, round_trips = 0;
	std::atomic<NodeId> stranger = 0;    // not a member
	std::atomic<bool> hesitates = false; // blocks identify()
	std::atomic<bool> is_hesitating = false;
	std::map<std::string, std::string> images; // token → path; before the start
	struct Arrived {
		Message message;
		std::string path;
	};
	[[nodiscard]] std::vector<Arrived> arrived()
	{
		const std::scoped_lock lock(mutex_);
		return arrived_;
	}
	[[nodiscard]] std::vector<std::pair<NodeId, bool>> snapshots_sent()
	{
		const std::scoped_lock lock(mutex_);
		return snapshots_sent_;
	}
	[[nodiscard]] std::size_t certificates_seen()
	{
		const std::scoped_lock lock(mutex_);
		return certificates_.size();
	}

private:
	TransportEvents events()
	{
		TransportEvents events;
		events.on_message = [this](Message message, std::string path) {
			note([&] {
				if (path.empty())
					received_.push_back(std::move(message));
				else
					arrived_.push_back({std::move(message), std::move(path)});
			});
		};
		events.on_unreachable = [this](NodeId) { unreachable++; };
		events.on_snapshot_sent = [this](NodeId node, bool arrived) {
			note([&] { snapshots_sent_.emplace_back(node, arrived); });
		};
		events.on_round_trip = [this](NodeId, Duration) { round_trips++; };
		events.is_member = [this](NodeId node) { return node != stranger; };
		events.identify = [this](const std::string &pem) { return identify(pem); };
		events.image_of = [this](const std::string &token) -> Result<std::string> {
			const auto found = images.find(token);
			if (found == images.end())
				return fail(ErrorKind::not_found, "no such image");
			return found->second;
		};
		if (setup_.more)
			setup_.more(events);
		return events;
	}
	Result<NodeId> identify(const std::string &pem)
	{
		const auto facts = NW_TRY(crypto::certificate_facts(pem));
		if (facts.leaf.organizational_unit != "voter")
			return fail(ErrorKind::forbidden, "role data_plane may not speak Raft");
		note([&] { certificates_.insert(pem); });
		while (hesitates) {
			is_hesitating = true;
			std::this_thread::yield();
		}
		return static_cast<NodeId>(std::stoull(facts.leaf.common_name));
	}
	template <typename Change>
	void note(const Change &change)
	{
		{
			const std::scoped_lock lock(mutex_);
			change();
		}
		changed_.notify_all();
	}

	Setup setup_;
	std::filesystem::path directory_;
	std::mutex mutex_; // guards the members below
	std::condition_variable changed_;
	std::vector<Message> received_;
	std::vector<Arrived> arrived_;
	std::vector<std::pair<NodeId, bool>> snapshots_sent_;
	std::set<std::string> certificates_;
	std::unique_ptr<Transport> transport_;
};

inline Message heartbeat(NodeId from, NodeId to, consensus::Index number)
{
	Message message;
	message.kind = MessageKind::heartbeat;
	message.from = from;
	message.to = to;
	message.term = 1;
	message.index = number;
	return message;
}

// One entry of `bytes` behind `number`.
inline Message append(NodeId from, NodeId to, consensus::Index number, std::size_t bytes)
{
	Message message = heartbeat(from, to, number);
	message.kind = MessageKind::append;
	message.entries.push_back(
		{1, number + 1, {}, std::string(bytes, static_cast<char>('a' + number % 26))});
	return message;
}

inline std::vector<consensus::Index> numbers(consensus::Index from, consensus::Index to) // inclusive
{
	std::vector<consensus::Index> all;
	for (; from <= to; from++)
		all.push_back(from);
	return all;
}

// Both know each other and wait until their streams are up.
inline void connect(Node &a, NodeId a_id, Node &b, NodeId b_id)
{
	a.link().set_peers({{b_id, b.endpoint()}});
	b.link().set_peers({{a_id, a.endpoint()}});
	REQUIRE(a.eventually([&] { return a.status_of(b_id).connected; }));
	REQUIRE(b.eventually([&] { return b.status_of(a_id).connected; }));
}

} // namespace neuwerk::cluster::testing

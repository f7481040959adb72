// Provides an authenticated channel to each member. Hellos exchange signed records, and frames are encrypted
// with pairwise keys.
//
// 1. Every start generates a session key, so earlier recordings do not decrypt and no nonce repeats.
// 2. A sender also sends hellos until the receiver confirms that it holds the current record.
// 3. If the receiver's record is unknown, a message waits for the receiver's hello.
// 4. A peer that has seen counters that we have not used yet reveals a memory rollback. A new session starts.
#pragma once

#include "cluster/fabric/context.h"
#include "cluster/fabric/frame.h"

#include "base/result.h"

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <unordered_map>

namespace neuwerk::fabric {

class Sessions {
public:
	// The result of receiving a frame, which is often nothing.
	struct Arrival {
		enum class Kind {
			nothing,
			message,
			seed,      // `from` has answered as a seed
			outranked, // others hold `rival`, a record of our node that is not ours
			renewed,   // a new session has started: send hellos to all members
		};
		Kind kind = Kind::nothing;
		NodeId from = 0;
		std::string plain;
		wire::NodeRecord rival;
	};

	explicit Sessions(Context &context);
	~Sessions();

	[[nodiscard]] Arrival receive(const Route &route, std::string_view frame);
	void send(NodeId to, const Route &route, std::string_view plain);
	void greet(NodeId to, const Route &route); // unless the two hold each other's records
	void greet_seed(const Route &route);
	void doubt(NodeId node); // it may have restarted
	void note_source(NodeId node, const Route &route);

	// Each signs a new record. Send hellos to all members afterwards.
	void set_generation(std::uint32_t generation);
	void set_keys(std::vector<FabricKey> keys);
	void set_about(std::string about);

	// Drops the peers that are not members and have been silent for a minute.
	void drop_unknown_peers(const std::function<bool(NodeId)> &is_member);

	[[nodiscard]] const std::vector<FabricKey> &keys() const
	{
		return keys_;
	}
	[[nodiscard]] const FabricKey *key_by(KeyId id) const;
	[[nodiscard]] const wire::NodeRecord &own_record() const
	{
		return own_.fields;
	}
	void describe(Member &member) const; // from its record
	[[nodiscard]] bool shares_zone(NodeId node) const;

private:
	struct Record {
		wire::Signed message;
		wire::NodeRecord fields;
		std::uint64_t fingerprint = 0; // 0: there is none
	};
	struct PairKeys {
		KeyId id;
		std::string sending, receiving;
	};
	struct Waiting {
		Route route;
		std::string plain;
	};
	struct Peer {
		Record record;
		bool holds_ours = false;
		std::vector<PairKeys> keys;
		std::uint64_t counter = 0;
		ReplayWindow window;
		std::vector<Waiting> waiting;
		std::array<Instant, 2> next_hello{}; // for datagrams and for streams
		Instant last_use;
		std::optional<Instant> last_heard;
		std::optional<Address> source;
	};

	// sessions.cpp
	void begin_session();
	[[nodiscard]] Peer *peer_for(NodeId node); // null: the table is full
	[[nodiscard]] const FabricKey *key_for(const Peer &peer) const;
	[[nodiscard]] const PairKeys *pair_keys(Peer &peer, const FabricKey &key);
	[[nodiscard]] Arrival receive_pair(const Header &header, const FabricKey &key,
					   std::string_view frame);
	void seal_and_send(Peer &peer, const Route &route, std::string_view plain);
	void greet(Peer &peer, const Route &route);

	// hello.cpp
	void sign_record();
	[[nodiscard]] wire::Hello hello_for(const Peer &peer) const;
	void send_hello(const wire::Hello &hello, const FabricKey &key, const Route &route);
	[[nodiscard]] bool is_fresh_hello(std::uint64_t salt);
	[[nodiscard]] Arrival receive_hello(const Route &route, const FabricKey &key,
					    const wire::Hello &hello);
	[[nodiscard]] std::optional<Record> read_record(const wire::Signed &message, NodeId node) const;
	[[nodiscard]] Arrival outranked_by(const wire::Signed &message) const;
	[[nodiscard]] bool adopt(Peer &peer, const wire::Hello &hello, wire::Hello &answer);

	Context &context_;
	std::vector<FabricKey> keys_; // the primary first
	std::string session_secret_;
	Record own_;
	Instant next_renewal_;
	std::unordered_map<NodeId, Peer> peers_;
	std::uint64_t sealed_count_ = 0;
	std::size_t waiting_bytes_ = 0;
	std::set<std::uint64_t> salts_;
	std::deque<std::uint64_t> salts_by_age_;
};

} // namespace neuwerk::fabric

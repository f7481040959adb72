// The parts of a member, in the order in which they come up; for the files of member.h only.
#pragma once

#include "cluster/raft/administration.h"
#include "cluster/raft/directory.h"
#include "cluster/enrolment/join_listener.h"
#include "cluster/raft/forwarding/channels.h"
#include "cluster/raft/rollback_detector.h"
#include "cluster/raft/member.h"
#include "cluster/raft/member_entry.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/certificate_keeper.h"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace neuwerk::cluster {

// Destroyed from the bottom; stop() goes the same way.
struct Member::State {
	State(MemberOptions given, Files &its_files) : options(std::move(given)), files(its_files) {}

	// member.cpp
	Result<> open_store();
	Result<> open(); // the rest
	Result<> open_transport();
	TransportEvents transport_events();
	Result<> open_join_listener();
	void open_administration();
	void remember();
	void look_after_members(); // on a thread of its own
	void stop();

	// member_return.cpp
	bool is_silenced() const; // it has found out since it started: only a new beginning helps
	void raise_voice();
	void called_otherwise(consensus::NodeId peer);
	void forget_retired(const std::string &why);
	void speak(consensus::Voice next);
	Result<consensus::NodeId> introduce(const std::string &certificate_pem,
					    consensus::NodeId claimed) const;
	void look_at(const consensus::Message &message);
	void look_at_past();
	void keep_memories(bool at_end);
	Result<> find_way_back();
	std::string describe(const consensus::WayBack::Advice &advice) const;

	// member_services.cpp
	JoinSurroundings surroundings();
	JoinTime join_time() const;
	JoinAnswer forward(const JoinRequest &request, const std::string &source) const;
	std::vector<std::shared_ptr<grpc::Service>> services();
	Result<ForwardedReply> forward(const std::string &node_id, const ForwardedRequest &request);
	Result<ForwardedReply> hop_once(consensus::NodeId node, const ForwardedRequest &request);

	// member_certificate.cpp
	struct OwnRecords {
		std::string ca_pem;
		NodeRecord node;
		std::vector<state::Operation> changes; // what this node tells and they do not say
	};
	Result<> open_certificates();
	Result<RenewedCertificate> sign(const std::string &certificate_pem, const std::string &csr) const;
	Result<RenewedCertificate> ask_for_certificate(const TlsFiles &tls, const std::string &csr);
	Result<RenewedCertificate> ask_leader(const consensus::Status &status, const std::string &csr) const;
	Result<RenewedCertificate> enrol_again(const TlsFiles &tls);
	Result<> use(const TlsFiles &tls);
	[[nodiscard]] bool is_only_voter() const;
	[[nodiscard]] bool has_moved() const; // and its certificate does not say so yet
	[[nodiscard]] std::optional<OwnRecords> own_records() const;
	void follow_records();
	void say(const std::string &fault);
	[[nodiscard]] bool hears_leader() const;
	[[nodiscard]] bool peer_follows_unknown_leader(Instant now) const;
	void return_by_token();
	void look_after_certificate(); // on a thread of its own: it waits for leaders

	Result<RootKey> root_key() const;
	bool has_records();
	bool is_connected(consensus::NodeId raft_id) const;
	// Waits, at most for `period`; false: the member stops.
	bool goes_on_after(std::chrono::milliseconds period);

	MemberOptions options;
	Files &files;
	Entry entry;
	std::unique_ptr<Directory> directory;
	std::unique_ptr<LifeKeeper> lives;
	std::mutex voice_mutex;                 // over the next
	consensus::Voice voice;                 // as the engine was told
	std::atomic<bool> is_returning = false; // find_way_back() decides for whom it speaks
	std::atomic<bool> is_retired = false;   // the others know this node by a later raft id
	Instant voice_by{};                     // also in elections, if a majority has greeted
	// Set while the engine runs already; messages before that are lost, as on any network.
	std::atomic<Transport *> link = nullptr;
	std::unique_ptr<state::Store> store;
	std::shared_ptr<LeaderRecords> records;
	std::shared_ptr<state::Store::Watch> nodes_watch, revoked_watch;
	std::atomic<bool> had_records = false;
	std::unique_ptr<CertificateKeeper> certificates;
	std::unique_ptr<JoinServer> join_server;
	std::unique_ptr<Transport> transport; // its services use all of the above
	std::unique_ptr<ForwardingChannels> hop_channels;
	std::unique_ptr<Administration> administration;
	std::unique_ptr<JoinListener> join_listener;
	std::uint64_t directory_version = 0; // that the transport knows
	std::string said;                    // by the certificate's keeper

	std::mutex mutex;
	std::condition_variable changed;
	bool stopping = false;
	std::thread members_keeper, certificate_keeper;
};

} // namespace neuwerk::cluster

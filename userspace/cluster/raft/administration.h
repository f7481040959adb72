// What operators change about the members, and the plans that whoever leads goes on with (spec/cluster.md
// §2.11, §3.4.6; spec/http-api §5.13).
//
//   remove, replace_voters ─► record cluster/plan ─► tick() on the leader ─► one joint change ─► eviction
//
// A plan is a record: a leader that dies leaves it to the next one. One plan at a time.
#pragma once

#include "cluster/raft/reachability.h"
#include "cluster/raft/failure_tolerance.h"
#include "cluster/raft/member.h"
#include "cluster/pki/ca_rotation.h"
#include "cluster/pki/pki.h"
#include "cluster/raft/transport/transport.h"
#include "cluster/raft/voter_plan.h"
#include "cluster/raft/voter_requests.h"
#include "store/consensus/rollback_recovery.h"
#include "store/state/state.h"

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cluster {

// A member as its record, the link and the leader's progress show it.
struct MemberView {
	NodeRecord record;
	enum class Standing { leader, voter, learner, outside }; // outside: not (yet) in the configuration
	Standing standing;
	std::optional<consensus::Index> matched; // on the leader
	std::optional<PeerStatus> link;          // nullopt: this node itself, or no link yet
	bool is_self;
};

// A plan that waits for an heir tries again this often: each try stops writes for an election timeout.
inline constexpr std::int64_t transfer_period_ms = 5'000;
inline constexpr std::int64_t prune_period_ms = 3'600'000;
inline constexpr std::int64_t fault_period_ms = 60'000; // between log lines about one that lasts
// Before the end of the CA: time to find out why a rotation waits.
inline constexpr std::int64_t ca_warning_s = std::int64_t{180} * 86'400;
// Better news about the margin are told this often; a member that comes and goes shall not fill the log.
inline constexpr Duration margin_period = std::chrono::seconds(1);
// A leader that has told nothing for so long is of a release that tells nothing.
inline constexpr Duration margin_patience = std::chrono::seconds(5);
inline constexpr std::string_view without_missing = "without-missing";
// Follows what is wrong with a plan that cannot be read.
inline constexpr std::string_view plan_remedy =
	": voters cannot be added or removed until you run `neuwerkctl cluster plan clear`";
// A removed node's streams are ended at so many looks one after the other: whoever judges its certificate
// may learn of the removal a moment later than the records show it.
inline constexpr int closing_count = 5;

// Safe from every thread but for tick() and close_removed(), which are one thread's.
class Administration {
public:
	struct Parts {
		state::Store &store;
		MemberIdentity self;
		std::function<std::vector<PeerStatus>()> peers;
		std::function<void(consensus::NodeId)> close_peer;
		std::function<Result<RootKey>()> root_key;
		std::function<Result<BootstrapTokens>()> tokens;      // the file, read anew
		std::function<std::int64_t()> now_ms;                 // Unix time
		std::size_t min_voters = 3, desired_voters = 3;       // as MemberOptions
		std::uint32_t feature_level = cluster::feature_level; // of this process
		std::function<Instant()> clock = [] { return std::chrono::steady_clock::now(); };
		std::function<std::vector<consensus::Present>()> present =
			{}; // how the others say they stand
	};
	explicit Administration(Parts parts) : parts_(std::move(parts)) {}

	// From the local records, the leader first, then by node id; without removed ones, and without data
	// planes and relays, which are no members of the Store.
	[[nodiscard]] Result<std::vector<MemberView>> members() const;
	// Node ids of former members, whose certificates and raft ids are refused (F18).
	[[nodiscard]] Result<std::vector<std::string>> removed() const;
	// In words, for people, on the leader with what it waits for; empty: none is under way.
	[[nodiscard]] Result<std::string> plan() const;

	// How many losses of voters are survived now, as every member says it.
	[[nodiscard]] Margin margin() const;

	// On the leader only (unavailable elsewhere, and while no majority could commit the change). `id`:
	// UUID, its decimal form, or a raft id. Answer: the node ids of the voters that will be; the rest is
	// tick()'s, here or on the next leader. invalid_argument with the texts of §5.13; conflict,
	// "membership_change_in_progress", while another plan stands. A plan that waits for a node ends when
	// that node is removed with force.
	[[nodiscard]] Result<std::vector<std::string>> remove(const std::string &id, bool force,
							      const std::string &actor);
	[[nodiscard]] Result<std::vector<std::string>> replace_voters(const std::vector<std::string> &ids,
								      bool force, const std::string &actor);

	// `neuwerkctl cluster token list|reseal|drop`, by this node's token file; JSON for people's tools.
	//   {"tokens":[{"kid","current","valid","sealed"}]}: sealed, the Store holds a copy that it opens
	//   {"sealed":[kid],"kept":[kid]}   {"dropped":kid}
	[[nodiscard]] Result<std::string> token_list() const;
	[[nodiscard]] Result<std::string> token_reseal(const std::string &actor);
	[[nodiscard]] Result<std::string> token_drop(const std::string &kid, const std::string &actor);

	// `neuwerkctl cluster ca show|rotate`; JSON for people's tools. `how`: empty begins a rotation,
	// without_missing goes on without those that one waits for. Errors of ca_rotation.h.
	//   {"authorities":[{"fingerprint","expires_at","signs"}],
	//    "rotation":null or {"phase":"trust"|"renew","actor","started_at","missing":[id],"without":[id]}}
	[[nodiscard]] Result<std::string> ca_show() const;
	[[nodiscard]] Result<std::string> ca_rotate(const std::string &how, const std::string &actor);
	[[nodiscard]] std::string ca_rotation() const; // in words; empty: none is under way
	// `neuwerkctl cluster plan clear`: takes a plan of voters away that cannot be read. Fails with
	// conflict for one that can, with not_found without any.
	[[nodiscard]] Result<std::string> plan_clear(const std::string &actor);
	// What an operator has to do something about: an unreadable plan, a CA that ends.
	[[nodiscard]] std::vector<std::string> warnings() const;

	// The leader's next step, several times a second: of the CA's rotation, of the plan that stands, or
	// of the tickets (learner_promotion.h). Also forgets revocations that have outlived their
	// certificates. What fails is tried again at the next call.
	void tick();
	// On every node, several times a second: ends the streams of whoever was removed, within 5 s.
	void close_removed();

private:
	struct Standing { // a plan
		state::Record record;
		VoterPlan plan;
	};
	[[nodiscard]] Result<Situation> situation() const;
	[[nodiscard]] Result<std::optional<Standing>> standing() const;
	[[nodiscard]] Result<Situation> lead() const;
	using Judge = std::function<Result<VoterPlan>(const VoterRequest &)>;
	[[nodiscard]] Result<std::vector<std::string>> begin(const Judge &judge, bool force,
							     const std::string &actor);
	void go_on(const Standing &standing, const Situation &now);
	void carry_out(const PlanStep &step, const Standing &standing);
	void look_after_tickets(const Situation &now, bool has_plan);
	void activate(const PromotionStep &step, const Situation &now);
	void tell_margin(const Situation &now);
	void follow(const consensus::Status &status, const std::vector<PeerStatus> &peers);
	[[nodiscard]] std::optional<Margin> told_margin(const consensus::Status &status) const;
	void raise_feature_level(const Situation &now);
	void prune();
	[[nodiscard]] Result<CaStanding> ca(CaRecords &records) const; // which it looked at
	void turn_ca();
	void say(const std::string &words);
	void complain(const std::string &fault); // once a minute

	Parts parts_;
	Attendance attendance_;
	// The leader whom this node hears, once everything is here that it had told before; 0: nobody.
	struct Followed {
		consensus::NodeId leader = 0;
		consensus::Term term = 0;
		Instant since{};
	};
	mutable std::mutex mutex_;
	Followed followed_; // under mutex_
	// Of tick() and close_removed().
	std::string said_; // about the plan, or what failed
	std::string said_of_ca_;
	std::optional<std::int64_t> transferred_ms_, pruned_ms_, complained_ms_;
	std::map<consensus::NodeId, int> closings_;
	std::optional<ToldMargin> told_;  // since this node leads
	std::optional<Instant> improved_; // when it last told better news
};

} // namespace neuwerk::cluster

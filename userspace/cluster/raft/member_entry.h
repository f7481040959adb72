// How a node comes to be a member: what its files say, and what it has to ask for before its Store opens.
#pragma once

#include "cluster/enrolment/enrolment.h"
#include "cluster/raft/member.h"
#include "cluster/pki/pki.h"

#include <optional>
#include <vector>

namespace neuwerk::cluster {

struct Entry {
	MemberIdentity identity;
	TlsFiles tls;
	// Whom it was told of when it joined, later whom it remembered, itself among them; empty: nobody yet.
	std::vector<KnownMember> told;
	// Operations that make the Store a cluster's, to be committed once it is open.
	std::vector<state::Operation> founding;
	bool founds = false;
};

// Enrolled: from the files alone. Otherwise joins, through seeds or, where its log is gone, through the
// members that it knew; or plans the founding. Saves what it got.
[[nodiscard]] Result<Entry> enter(const MemberOptions &options, Files &files);
// Where others reach this node's join listener, which has `port`.
[[nodiscard]] std::string join_endpoint_of(const MemberOptions &options, std::uint16_t port);
// Those that are configured, then the join listeners of `members` but for `self`.
[[nodiscard]] std::vector<std::string>
seeds_of(const MemberOptions &options, const std::vector<KnownMember> &members, const std::string &self);
// One answer of the seeds of `options`, asked as enrol() does; `wait` as JoinMeans::wait.
[[nodiscard]] Result<Enrolment> ask_seeds(const MemberOptions &options, Files &files,
					  const std::string &node_id, std::string key_pem,
					  const std::function<bool(std::chrono::milliseconds)> &wait);
// Before the Store opens. Fails with corrupt where this is not its first start and raft.db is gone: a member
// that forgot its votes and entries could help to elect a leader who lacks what was acknowledged.
[[nodiscard]] Result<> check_has_log(const MemberOptions &options, Files &files);
// After the records of an enrolled node turned out to be damaged or gone (F10): sets the Store aside as
// <directory>.corrupt-<its incarnation>, nothing is deleted, and joins as a new life of the same node through
// the members that it knew. Fails with `damage` where it knows none, or was the last one, whatever seed is
// configured: then only a backup helps, and no cluster is begun or joined in silence (F11).
[[nodiscard]] Result<Entry> enter_again(const MemberOptions &options, Files &files, const Entry &before,
					const Error &damage);
// Whom this node knows, itself among them once it has had records; empty: nobody yet.
[[nodiscard]] Result<std::vector<KnownMember>> remembered_members(const MemberOptions &options, Files &files);
// Keeps the members that `enter` tells, so that it can: whom this node knows now.
[[nodiscard]] Result<> remember_members(const MemberOptions &options, Files &files,
					const std::vector<KnownMember> &members);
// Of a node that joined and waits for its records: why no other one reaches it, as they say themselves.
// Empty: they reach it, or none answers. Blocks for a few seconds at most.
[[nodiscard]] std::string ask_why_unheard(const MemberOptions &options, Files &files);
// The Store is open, a founding committed, and no peer heard yet: from here on the log has to be there.
[[nodiscard]] Result<> entered(const MemberOptions &options, Files &files);

} // namespace neuwerk::cluster

// How a member whose disk was set back to an older state is found out: its lives, and what its peers
// remember.
//
//   start ─► Lives::begin, durable ─► each hello: "this is how I stand, this is what I remember of you"
//                                     ─► has_forgotten()?  no: peers remember the new life (Memories::follow)
//                                                          yes: its voice ends here, see way_back.h
//
// Each node judges itself alone, with what the others remember; nobody is judged by another. Pure: no clock,
// no files, no randomness.
#pragma once

#include "store/consensus/message.h"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

// One start of a member. Two starts from one snapshot have the same number, hence the mark.
struct Life {
	std::uint64_t number = 0; // from 1; 0: not told, which says nothing
	std::uint64_t mark = 0;   // random

	bool operator==(const Life &) const = default;
};

// What a member tells of itself. Of its log only what is durable: no crash takes any of it back.
struct Standing {
	Life life;
	Term term = 0;
	Index commit = 0;           // at most last_index
	Term commit_term = 0;       // of the entry there; told to nobody
	Index last_index = 0;       // of its log
	Term last_term = 0;         // of the entry there
	NodeId leader = 0;          // whom it takes for the leader, perhaps itself; 0: nobody
	std::vector<NodeId> voters; // all who decide in its configuration
	bool has_forgotten = false; // it knows, and its voice does not count

	bool operator==(const Standing &) const = default;
};

// What one member remembers of another.
struct Remembered {
	Life life;
	Term term = 0;
	Index commit = 0;

	bool operator==(const Remembered &) const = default;
};

// A member's own. Belongs into a file that is durable before anything of the new life leaves the node.
class Lives {
public:
	static constexpr std::size_t limit_count =
		256; // older ones cannot be judged any more, and say nothing

	void begin(std::uint64_t mark);
	[[nodiscard]] Life newest() const; // number 0: none yet
	// Whether this node has lived it, as far as it is kept.
	[[nodiscard]] bool knows(const Life &life) const;

	[[nodiscard]] std::string encode() const;
	[[nodiscard]] static Result<Lives> decode(std::string_view bytes);

private:
	std::deque<Life> lives_; // oldest first, numbers without a gap
};

// Of all the others. A new life belongs on the disk soon, the rest may wait a minute.
class Memories {
public:
	static constexpr std::size_t limit_count = 256; // members; beyond, nobody new is remembered

	[[nodiscard]] Remembered of(NodeId node) const;
	// What a node tells that has judged itself by our memory and goes on. Whoever has forgotten, is a
	// clone, or has not heard yet what we remember, never gets here. True: it is another life.
	bool follow(NodeId node, const Standing &told);
	// Raft ids are never used again.
	void keep_only(const std::function<bool(NodeId)> &is_member);

	[[nodiscard]] std::string encode() const;
	[[nodiscard]] static Result<Memories> decode(std::string_view bytes);

private:
	std::map<NodeId, Remembered> memories_;
};

// Why a node that has these lives and stands so must have forgotten what it once did, by what a peer
// remembers of it; nullopt: nothing speaks for it.
[[nodiscard]] std::optional<std::string> has_forgotten(const Lives &lives, const Standing &own,
						       const Remembered &remembered);

} // namespace neuwerk::consensus

// Brings the lists of feeds and Kubernetes scopes to a data plane as signed differences.
//
// Only the digest of all lists of a kind is signed. A node applies the difference, and then compares the
// digest. A relay can therefore compute its own differences, but cannot change the content.
#pragma once

#include "cluster/distribution/offer.h"
#include "policy/sets/lists/lists.h"

#include <deque>
#include <functional>
#include <optional>

namespace neuwerk::distribution {

struct SignedLists {
	sets::ListKind kind;
	sets::Lists lists;
	std::string digest;
	std::int64_t created_ms;
	std::string manifest, signature;
};

[[nodiscard]] Result<SignedLists> sign_lists(sets::ListKind kind, sets::Lists lists, std::int64_t now_ms,
					     std::string_view private_key);
// Fails with conflict if the update is for other lists than `current`, and with corrupt if it is not
// authentic.
[[nodiscard]] Result<SignedLists> apply_update(const v1::ListsUpdate &update, const sets::Lists &current,
					       std::string_view public_key);

// The lists of one kind at a parent. Not thread-safe.
class ListOffer {
public:
	static constexpr std::size_t history_limit_count = 64; // of versions from which it has a difference

	void replace(SignedLists offered);
	[[nodiscard]] const std::optional<SignedLists> &current() const
	{
		return current_;
	}
	// It needs a current offer. A node whose digest is unknown gets everything.
	[[nodiscard]] Frame frame_for(const std::string &node_digest);

private:
	// The history has no text, so an old version of a large feed is freed.
	struct Outline {
		std::string digest;
		std::array<std::size_t, sets::part_count> part_hashes;
	};
	using Outlines = std::map<std::string, std::shared_ptr<const Outline>, std::less<>>;

	std::optional<SignedLists> current_;
	std::deque<std::pair<std::string, Outlines>> history_; // by digest; the last is current
	std::map<std::string, Frame> frames_;                  // by base digest
};

// Gives access to the lists that a data plane stores.
struct ListStore {
	std::function<sets::Lists(sets::ListKind)> read = {}; // empty: the node takes no lists
	std::function<void(const SignedLists &)> replace = {};
};

} // namespace neuwerk::distribution

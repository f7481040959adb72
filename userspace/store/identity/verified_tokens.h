// Remembers which tokens were verified, so that the next request with one costs a hash and a lookup.
//
// An entry counts only while nothing that it rests on has changed since its verification began: the keys, and
// for the token of a service account the accounts too. Two halves: the younger fills up, then becomes the
// older one, and what was in the older and was not used since is forgotten.
#pragma once

#include "store/identity/identity.h"
#include "store/identity/token.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace neuwerk::identity {

struct Verified {
	Claims claims;
	std::vector<std::string> effective_roles;
	// Service-account tokens only.
	std::optional<std::int64_t> stored_expires_s;
	Creators creators;
	mutable std::atomic<std::int64_t> noted_use_s{0}; // when last_used_at was refreshed; 0: never
};

using VerifiedPtr = std::shared_ptr<const Verified>;

// Safe from every thread.
class VerifiedTokens {
public:
	// How often what tokens rest on has changed.
	struct Epoch {
		std::uint64_t keys, accounts;
	};

	// To be read before the verification reads anything.
	[[nodiscard]] Epoch epoch() const
	{
		return {keys_epoch_.load(std::memory_order_acquire),
			accounts_epoch_.load(std::memory_order_acquire)};
	}
	void forget_all()
	{
		keys_epoch_.fetch_add(1, std::memory_order_acq_rel);
	}
	void forget_service_accounts()
	{
		accounts_epoch_.fetch_add(1, std::memory_order_acq_rel);
	}

	// By the SHA-256 of the token; nullptr: verify it.
	[[nodiscard]] VerifiedPtr find(const std::string &digest);
	void remember(const std::string &digest, Epoch epoch, VerifiedPtr verified);

private:
	struct Entry {
		Epoch epoch;
		VerifiedPtr verified;
	};
	using Half = std::unordered_map<std::string, Entry>;
	static constexpr std::size_t half_limit_count = verified_limit_count / 2;

	[[nodiscard]] bool counts(const Entry &entry) const;
	void insert(const std::string &digest, Entry entry);

	std::atomic<std::uint64_t> keys_epoch_{0}, accounts_epoch_{0};
	std::mutex mutex_;
	Half younger_, older_;
};

} // namespace neuwerk::identity

// Tracks the root key, which an operator can replace while neuwerkd runs.
//
// The record cluster/former_root_keys holds the replaced keys, sealed with the current one. A secret that is
// sealed just before a rotation and stored after it therefore still opens. No former key opens a newer one.
#pragma once

#include "base/crypto/crypto.h"
#include "base/files.h"
#include "store/state/state.h"

#include <functional>
#include <mutex>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// Safe from every thread.
class RootKeys {
public:
	// When the limit is reached, the second key goes. The first one gives the signer of a fabric.
	static constexpr std::size_t former_limit_count = 64;

	struct Dependencies {
		state::Store &store;
		Files &files;
		std::string path;        // of secret.key
		crypto::SealingKey file; // as it was read at the start
		// Decrypts a Raft member's copy of the cluster's key. It is empty on other nodes.
		std::function<Result<std::string>()> member_key = {};
	};
	explicit RootKeys(Dependencies deps);
	RootKeys(const RootKeys &) = delete;
	RootKeys &operator=(const RootKeys &) = delete;

	// It follows every rotation. Its copies are valid as long as this object.
	[[nodiscard]] const crypto::SealingKey &sealing() const
	{
		return sealing_;
	}
	// Returns a new key. A standalone node first saves it as secret.key.next, which replaces secret.key
	// once the store has the result of record_of().
	[[nodiscard]] Result<std::string> prepare_next();
	// Returns the value of cluster/former_root_keys for a rotation from `secrets` to `next`.
	[[nodiscard]] std::string record_of(std::vector<std::string> secrets, const std::string &next) const;

private:
	[[nodiscard]] std::vector<std::string> secrets();
	void follow(const std::string &record);
	[[nodiscard]] Result<> save();
	[[nodiscard]] std::string next_path() const
	{
		return deps_.path + ".next";
	}

	const Dependencies deps_;
	const crypto::SealingKey sealing_;
	std::mutex mutex_;                 // guards the members below
	std::vector<std::string> secrets_; // the current one first
	std::string followed_;             // the record that gave them
	std::string saved_;                // the content of secret.key
};

} // namespace neuwerk::daemon

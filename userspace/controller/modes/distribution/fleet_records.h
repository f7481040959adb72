// Reads and writes the current release, its roll-out stage, the directives and the signing key.
#pragma once

#include "api/handling/services.h"
#include "base/crypto/crypto.h"
#include "controller/config/config.h"
#include "controller/policy/policy_records.h"
#include "cluster/distribution/distribution.h"

#include <optional>
#include <string>

namespace neuwerk::daemon {

enum class Directive { drain, revoke };

struct Published {
	PolicyRecord record, previous; // without documents; revision 0: none
	v1::Release release;           // of `record`, without its hash
	v1::RolloutPlan plan;          // without stages: to all at once
	std::uint32_t stage = 0;
	std::uint64_t stage_revision = 0; // of the record that holds the stage
	std::optional<Confirmation> confirmation;
	bool adopts = false; // Data planes of an earlier installation are asked to take this signing key.

	[[nodiscard]] bool is_rolling_out() const
	{
		return stage < distribution::stage_count(plan);
	}
	[[nodiscard]] distribution::Audience audience() const
	{
		return distribution::audience_of(plan, stage);
	}
	[[nodiscard]] v1::Release release_of(const PolicyRecord &other) const;
};

// Safe from every thread.
class FleetRecords {
public:
	FleetRecords(state::Store &store, crypto::SealingKey sealing, std::uint64_t epoch,
		     PolicyConfig config);

	[[nodiscard]] Result<Published> published() const;
	[[nodiscard]] Result<std::string> document_of(std::uint64_t revision) const; // YAML
	[[nodiscard]] Result<std::set<std::string>> secrets_named_in(std::uint64_t revision) const;
	[[nodiscard]] Result<v1::Directives> directives() const;
	[[nodiscard]] Result<crypto::SigningKey> signing_key() const; // not_found: none was needed yet
	[[nodiscard]] std::string public_key() const;                 // empty: ditto
	[[nodiscard]] Result<v1::KeyChanges> key_changes() const;

	[[nodiscard]] Result<> create_signing_key(); // succeeds if one exists
	// Returns the new public key. The current release counts as newer, so that it is sent again.
	[[nodiscard]] Result<std::string> rotate_signing_key(state::Session &session) const;
	[[nodiscard]] Result<> advance(const Published &from);
	// Makes the current release newer than every release in `fleet`.
	// With `adoption_s`, the current Unix time, it is also newer than every release of an earlier
	// installation.
	[[nodiscard]] Result<> overrule(state::Session &session, const v1::Fleet &fleet,
					std::uint64_t adoption_s = 0) const;
	[[nodiscard]] static std::string key_of(Directive directive, std::string_view node_id);

private:
	[[nodiscard]] std::vector<state::Operation> put_signing_key(const crypto::SigningKey &key) const;

	state::Store &store_;
	PolicyRecords policies_;
	crypto::SealingKey sealing_;
	std::uint64_t epoch_;
	PolicyConfig config_;
};

} // namespace neuwerk::daemon

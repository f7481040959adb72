// Implements the policy repository with these records of the store.
//
//   policy/version                  the current revision, in decimal; every change writes it
//   policy/state                    its record, without the document
//   policy/history/<20 digits>      the record of each recent revision, without the document
//   policy/document/<20 digits>     the document of a revision, or
//   policy/edit/<base>/<20 digits>  its edit; `base` is the last revision with a document
//   policy/yaml/<20 digits>         the text of a document that was written in YAML
//   policy/confirm                  the pending Confirmation
#pragma once

#include "controller/policy/effective_policy.h"
#include "controller/policy/policy_repository.h"
#include "store/state/state.h"

namespace neuwerk::daemon {

// In a leaderless cluster, this member of a history record names the version that has its document.
inline constexpr std::string_view leaderless_version_field = "leaderless_version";

// Appends the revision with leading zeros, so that the order of keys is the order of revisions.
[[nodiscard]] std::string numbered(std::string_view prefix, std::uint64_t revision);

// Thread-safe.
class PolicyRecords final : public PolicyRepository {
public:
	explicit PolicyRecords(state::Store &store) : store_(store) {}

	[[nodiscard]] Result<PolicyState> read() const override;
	[[nodiscard]] Result<PolicyState> head() const override;
	[[nodiscard]] Result<std::vector<policy::RuleEdit>> edits(const PolicyRecord &record,
								  std::uint64_t after) const override;
	[[nodiscard]] bool takes_edits() const override;
	[[nodiscard]] bool takes_newest_language() const override;
	[[nodiscard]] Result<std::vector<PolicyRecord>> history() const override;
	[[nodiscard]] Result<PolicyRecord> at(std::uint64_t revision) const override;
	// Like at(), but the document and its YAML are not converted (policy/conversion.h).
	[[nodiscard]] Result<PolicyRecord> as_stored(std::uint64_t revision) const;
	[[nodiscard]] Result<> commit(const PolicyState &before, const PolicyRecord &next,
				      const std::optional<Confirmation> &confirmation) override;
	[[nodiscard]] Result<> make_durable() override;
	[[nodiscard]] Result<> confirm(const PolicyState &before, const PolicyRecord &confirmed,
				       const std::string &actor) override;
	// Returns the operations of commit(), for use in a larger transaction.
	[[nodiscard]] Result<std::vector<state::Operation>>
	changes(const PolicyState &before, const PolicyRecord &next,
		const std::optional<Confirmation> &confirmation) const;

private:
	[[nodiscard]] Result<std::string> value_at(const std::string &key) const;
	[[nodiscard]] Result<> add_edit(PolicyRecord &record) const;
	[[nodiscard]] Result<> add_document(PolicyRecord &record) const;
	[[nodiscard]] Result<> forget_old(const PolicyRecord &next, std::uint64_t needed,
					  std::vector<state::Operation> &operations) const;

	state::Store &store_;
};

} // namespace neuwerk::daemon

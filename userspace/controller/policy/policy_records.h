// The policy as records of the Store.
//
//   policy/version               the revision that stands, as decimal text: every change moves it
//   policy/state                 its record without the document
//   policy/history/<20 digits>   the record of each of the last revisions, without the document
//   policy/document/<20 digits>  the document of each, or
//   policy/edit/<base>/<the same> what it changes in the one before; `base` is the last with a document
//   policy/yaml/<20 digits>      the text of a document that was written in YAML
//   policy/confirm               the Confirmation that is waited for
#pragma once

#include "controller/policy/effective_policy.h"
#include "controller/policy/policy_repository.h"
#include "store/state/state.h"

namespace neuwerk::daemon {

// In a leaderless cluster, this member of a history record names the version that has its document.
inline constexpr std::string_view leaderless_version_field = "leaderless_version";

// Appends the revision with leading zeros, so that the order of keys is the order of revisions.
[[nodiscard]] std::string numbered(std::string_view prefix, std::uint64_t revision);

// Safe from every thread.
class PolicyRecords final : public PolicyRepository {
public:
	explicit PolicyRecords(state::Store &store) : store_(store) {}

	[[nodiscard]] Result<PolicyState> read() const override;
	[[nodiscard]] Result<PolicyState> head() const override;
	[[nodiscard]] Result<std::vector<policy::RuleEdit>> edits(const PolicyRecord &record,
								  std::uint64_t after) const override;
	[[nodiscard]] bool takes_edits() const override;
	[[nodiscard]] bool takes_hosts() const override;
	[[nodiscard]] bool takes_sets() const override;
	[[nodiscard]] bool takes_gateway() const override;
	[[nodiscard]] Result<std::vector<PolicyRecord>> history() const override;
	[[nodiscard]] Result<PolicyRecord> at(std::uint64_t revision) const override;
	[[nodiscard]] Result<> commit(const PolicyState &before, const PolicyRecord &next,
				      const std::optional<Confirmation> &confirmation) override;
	[[nodiscard]] Result<> make_durable() override;
	[[nodiscard]] Result<> confirm(const PolicyState &before, const PolicyRecord &confirmed,
				       const std::string &actor) override;
	// What commit() writes, for a transaction that holds more.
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

// Another door of policy/: one rule changes, and neither the document is read nor a tree grown.
//
//   RuleRequest ──► accept_edit ──► RuleEdit ─┬─► edited: the stored document with it
//                                             └─► read_change ──► Editor::after ──► the tables; apply ──► the
//                                             model
#pragma once

#include "policy/policy.h"

#include <optional>

namespace neuwerk::policy {

// By places in the document.
struct RulePlaces {
	std::uint32_t group = 0;
	std::optional<std::uint32_t> from, to; // of the rule that goes, and of the one that comes

	// The place that another rule of the group gets.
	[[nodiscard]] std::uint32_t after(std::uint32_t rule) const
	{
		rule -= from && rule > *from ? 1 : 0;
		return rule + (to && rule >= *to ? 1 : 0);
	}
	[[nodiscard]] RulePlaces inverse() const
	{
		return {group, to, from};
	}
};

struct RuleEdit {
	RulePlaces places;
	std::string rule; // that comes, as it stands in a stored document
};
[[nodiscard]] std::string to_json(const RuleEdit &edit);
[[nodiscard]] Result<RuleEdit> edit_of(std::string_view json);

// By ids, as somebody asks for it.
struct RuleRequest {
	std::string_view group, rule;
	std::optional<std::string_view> text;   // none: the rule goes
	std::optional<std::string_view> before; // none: where it stood, or else behind the last one
	Syntax syntax = Syntax::json;
	Writer writer = Writer::person;
};
struct AcceptedEdit {
	RuleEdit edit;
	std::vector<Warning> warnings;
};
// not_found: no such group or rule; conflict: several rules have the id; invalid_argument: as accept().
// An outline does for `policy`.
[[nodiscard]] Result<AcceptedEdit> accept_edit(const model::Policy &policy, const RuleRequest &request);

// Of stored documents, several times faster than parse().
[[nodiscard]] model::Policy outline_of(std::string_view stored); // ids, and binds_strictly
[[nodiscard]] Result<std::string> stored_rule(std::string_view stored, std::string_view group,
					      std::string_view rule);
[[nodiscard]] Result<std::string> edited(std::string_view stored, std::span<const RuleEdit> edits);

// At least as much as a stored text has. Within the limits, it can be read again.
struct StoredSize {
	std::uint64_t bytes = 0, values = 0;

	void add(std::string_view json);
	[[nodiscard]] bool is_within_limits() const;
};

struct RuleChange {
	RulePlaces places;
	model::Rule rule;
};
[[nodiscard]] Result<RuleChange> read_change(const model::Policy &policy, const RuleEdit &edit);
// Leaves room for added rules, because growing a large group takes several times as long as an edit.
[[nodiscard]] constexpr std::size_t rule_capacity_for(std::size_t rule_count)
{
	return rule_count + rule_count / 16;
}
// Returns the change that takes it back.
RuleChange apply(model::Policy &policy, RuleChange change);

[[nodiscard]] Warning unreached_warning(std::size_t group, std::size_t rule, std::string_view id);

class Draft;

// A compiled policy with what it takes to change it. Immutable and cheap to share.
class Editor {
public:
	explicit Editor(CompiledPolicy compiled) : base_(compiled), compiled_(std::move(compiled)) {}

	[[nodiscard]] const CompiledPolicy &compiled() const
	{
		return compiled_;
	}
	[[nodiscard]] bool is_edited() const // compile() would give faster tables
	{
		return draft_ != nullptr;
	}
	[[nodiscard]] bool takes_edits() const; // a forest that was compiled here, with room to spare

	struct Step;
	// `policy` is what compiled() means. Fails where it takes compile(), which may refuse it, too.
	[[nodiscard]] Result<Step> after(const model::Policy &policy, const RuleChange &change,
					 Budget budget) const;

private:
	CompiledPolicy base_, compiled_;
	std::shared_ptr<const Draft> draft_;
};

struct Editor::Step {
	Editor editor;
	bool keeps_names;  // what the policy says about names is the same
	bool is_unreached; // the rule that comes
};

} // namespace neuwerk::policy

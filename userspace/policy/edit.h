// Changes one rule without parsing the whole document or rebuilding the trees.
//
//   RuleRequest ──► accept_edit ──► RuleEdit ─┬─► edited: the new stored document
//                                             └─► read_change ─┬─► Editor::after: the new tables
//                                                              └─► apply: the new model
#pragma once

#include "policy/policy.h"

#include <optional>

namespace neuwerk::policy {

// Locates an edit by positions in the document.
struct RulePlaces {
	std::uint32_t group = 0;
	std::optional<std::uint32_t> from, to; // of the removed rule and of the added rule

	// Returns the new position of another rule of the group.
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
	std::string rule; // the added rule, in its stored form
};
[[nodiscard]] std::string to_json(const RuleEdit &edit);
[[nodiscard]] Result<RuleEdit> edit_of(std::string_view json);

// A requested edit, which names groups and rules by id.
struct RuleRequest {
	std::string_view group, rule;
	std::optional<std::string_view> text;   // none: delete the rule
	std::optional<std::string_view> before; // none: keep its position, or append a new rule
	Syntax syntax = Syntax::json;
	Writer writer = Writer::person;
};
struct AcceptedEdit {
	RuleEdit edit;
	std::vector<Warning> warnings;
};
// not_found: no such group or rule; conflict: several rules have the id; invalid_argument: as accept().
// `policy` may be an outline.
[[nodiscard]] Result<AcceptedEdit> accept_edit(const model::Policy &policy, const RuleRequest &request);

// These take stored documents, and are several times faster than parse().
[[nodiscard]] model::Policy outline_of(std::string_view stored); // ids, and binds_strictly
[[nodiscard]] Result<std::string> stored_rule(std::string_view stored, std::string_view group,
					      std::string_view rule);
[[nodiscard]] Result<std::string> edited(std::string_view stored, std::span<const RuleEdit> edits);

// An upper bound of the size of a stored text. A text within the limits can be parsed again.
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
// Returns the inverse change.
RuleChange apply(model::Policy &policy, RuleChange change);

[[nodiscard]] Warning unreached_warning(std::size_t group, std::size_t rule, std::string_view id);

class Draft;

// Holds a compiled policy and the state for editing it. It is immutable and cheap to share.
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
	[[nodiscard]] bool takes_edits() const; // true for a locally compiled forest with spare capacity

	struct Step;
	// `policy` is the source of compiled(). Fails if the change needs compile(), which may also reject
	// it.
	[[nodiscard]] Result<Step> after(const model::Policy &policy, const RuleChange &change,
					 Budget budget) const;

private:
	CompiledPolicy base_, compiled_;
	std::shared_ptr<const Draft> draft_;
};

struct Editor::Step {
	Editor editor;
	bool keeps_names;  // the hostname rules are unchanged
	bool is_unreached; // of the added rule
};

} // namespace neuwerk::policy

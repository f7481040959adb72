// Applies random single-rule edits to a policy's text, model and tables.
#pragma once

#include "policy/edit.h"
#include "properties/generate.h"
#include "properties/random.h"

namespace neuwerk::properties {

class RandomEdits {
public:
	RandomEdits(std::uint64_t seed, Universe universe); // one seed in four: of both families

	// Adds, changes, moves or deletes a rule. Returns nothing if that needed a full compilation, or if
	// there is no group.
	std::optional<policy::Editor::Step> step();

	Scenario scenario;    // for its compile context and packets; those of the new rules are among them
	std::string stored;   // changed as text
	model::Policy policy; // changed as a model
	std::optional<policy::Editor> editor;
	policy::RulePlaces last;

private:
	[[nodiscard]] std::string with_priorities(std::string json);
	[[nodiscard]] std::string rule_named(const std::string &id, const model::SourceGroup &group,
					     const std::string &of);
	void compile();

	Random random_;
	policy::Budget budget_;
	std::uint32_t placed_percent_; // of the rules have their position as their priority
	std::vector<std::string> spare_rules_;
	int added_count_ = 0;
};

} // namespace neuwerk::properties

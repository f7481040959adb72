// What changed inside a rule or a group that two policies share: both are written as a document writes them,
// and the trees are compared, so that no field can be forgotten here.
#include "policy/changed_fields.h"

#include "base/text.h"
#include "policy/document.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

std::string written(const Node *node)
{
	return node ? write_json(*node, Layout::compact) : std::string();
}

class Comparison {
public:
	Comparison(const std::string &path, std::vector<FieldChange> &out) : path_(path), out_(out) {}

	void run(const Node &from, const Node &to, const std::string &prefix)
	{
		for (std::size_t i = 0; i < from.keys().size(); i++)
			compare(&from.items()[i], member(to, from.keys()[i].text()),
				text(prefix, from.keys()[i].text()));
		for (std::size_t i = 0; i < to.keys().size(); i++)
			if (!member(from, to.keys()[i].text()))
				compare(nullptr, &to.items()[i], text(prefix, to.keys()[i].text()));
	}

private:
	void compare(const Node *from, const Node *to, const std::string &field)
	{
		const bool are_objects =
			from && to && from->kind() == Node::Kind::object && to->kind() == Node::Kind::object;
		if (are_objects)
			return run(*from, *to, field + '.');
		FieldChange change{path_, field, written(from), written(to)};
		if (change.from != change.to && out_.size() < field_change_limit)
			out_.push_back(std::move(change));
	}

	const std::string &path_;
	std::vector<FieldChange> &out_;
};

// The first group of a document that holds nothing else.
Node tree_of(model::SourceGroup group)
{
	const model::Policy document{
		.default_policy = model::Action::deny, .source_groups = {std::move(group)}, .tests = {}};
	const auto tree = read_json(to_json(document));
	return tree ? member(*tree, "source_groups")->items().front() : Node{};
}

Node tree_of(const model::Rule &rule)
{
	const Node group = tree_of(model::SourceGroup{
		.id = {}, .priority = 0, .mode = {}, .sources = {}, .rules = {rule}, .default_action = {}});
	const Node *rules = member(group, "rules");
	return rules ? rules->items().front() : Node{};
}

} // namespace

void add_changed_fields(const model::Rule &from, const model::Rule &to, const std::string &path,
			std::vector<FieldChange> &out)
{
	if (out.size() >= field_change_limit)
		return;
	model::Rule in_its_place = from;
	in_its_place.priority = to.priority;
	Comparison(path, out).run(tree_of(in_its_place), tree_of(to), "");
}

void add_changed_fields(const model::SourceGroup &from, const model::SourceGroup &to, const std::string &path,
			std::vector<FieldChange> &out)
{
	if (out.size() >= field_change_limit)
		return;
	const auto without_rules = [&](const model::SourceGroup &group) {
		return tree_of(model::SourceGroup{.id = group.id,
						  .priority = to.priority,
						  .mode = group.mode,
						  .sources = group.sources,
						  .rules = {},
						  .default_action = group.default_action});
	};
	Comparison(path, out).run(without_rules(from), without_rules(to), "");
}

} // namespace neuwerk::policy

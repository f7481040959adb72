// Finds the references by the table of the language.
#include "policy/merge/references.h"

#include <vector>

namespace neuwerk::policy::merging {

namespace {

// Returns nullopt if the value stays as it is, so that unchanged parts are not copied.
using Rewrite = std::function<std::optional<Node>(const Node &)>;

std::optional<Node> with_each_rewritten(const Node &value, const Rewrite &rewrite)
{
	if (value.kind() != Node::Kind::array)
		return rewrite(value);
	std::vector<Node> items;
	for (std::size_t index = 0; index < value.items().size(); index++)
		if (auto changed = rewrite(value.items()[index])) {
			if (items.empty())
				items.assign(value.items().begin(), value.items().end());
			items[index] = std::move(*changed);
		}
	return items.empty() ? std::nullopt : std::optional(Node::of_items(items));
}

std::optional<Node> with_references_rewritten(const Node &object, Kind kind, Value reference,
					      const Rewrite &rewrite)
{
	std::optional<Node> result;
	for (const Key &key : keys_of(kind)) {
		// Feeds have names of the same form as sets.
		const bool is_reference = key.value == reference && key.name != "feeds";
		const Node *value =
			is_reference || key.inside != Kind::none ? member(object, key.name) : nullptr;
		if (!value)
			continue;
		if (auto changed = with_each_rewritten(*value, [&](const Node &each) {
			    return is_reference
					   ? rewrite(each)
					   : with_references_rewritten(each, key.inside, reference, rewrite);
		    }))
			result = with_member(result.value_or(object), key.name, std::move(*changed));
	}
	return result;
}

} // namespace

void Renames::add(const std::string &name, const std::string &merged_name)
{
	has_changes_ |= name != merged_name;
	if (auto &known = merged_names_.try_emplace(name, merged_name).first->second; known != merged_name)
		known = name;
}

Node Renames::applied_to(const Node &document, Value reference) const
{
	const auto rename = [this](const Node &name) {
		const auto found = merged_names_.find(text_of(name));
		return found == merged_names_.end() || found->first == found->second
			       ? std::nullopt
			       : std::optional(Node::of_text(found->second));
	};
	if (!has_changes_)
		return document;
	return with_references_rewritten(document, Kind::document, reference, rename).value_or(document);
}

std::set<std::string> referenced_names(const Node &document, Value reference)
{
	std::set<std::string> names;
	with_references_rewritten(document, Kind::document, reference, [&](const Node &name) {
		names.insert(text_of(name));
		return std::optional<Node>();
	});
	return names;
}

} // namespace neuwerk::policy::merging

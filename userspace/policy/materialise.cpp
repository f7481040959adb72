// Completes the tree of a document by the table of the language.
#include "policy/materialise.h"

#include "policy/language.h"
#include "policy/unknown_key.h"

#include <algorithm>
#include <string>
#include <utility>

namespace neuwerk::policy {

namespace {

Node empty(Absent absent)
{
	Node node;
	if (absent == Absent::list)
		node.kind = Node::Kind::array;
	if (absent == Absent::object)
		node.kind = Node::Kind::object;
	return node;
}

Node complete(Node node, Kind kind);

// An alternative spelling (a bare text, a list of texts) stays what it is.
Node complete_value(Node value, Kind inside)
{
	if (inside == Kind::none)
		return value;
	if (value.kind == Node::Kind::object)
		return complete(std::move(value), inside);
	for (Node &item : value.items)
		item = complete_value(std::move(item), inside);
	return value;
}

Node complete(Node node, Kind kind)
{
	Node out;
	out.kind = Node::Kind::object;
	for (const Key &key : keys_of(kind)) {
		Node *written = member(node, key.name);
		const bool is_absent = !written || written->kind == Node::Kind::null;
		if (is_absent && (key.absent == Absent::stays || key.absent == Absent::gone))
			continue;
		out.keys.emplace_back(key.name);
		out.items.push_back(is_absent ? empty(key.absent)
					      : complete_value(std::move(*written), key.inside));
	}
	for (std::size_t i = 0; i < node.keys.size(); i++)
		if (node.keys[i].starts_with(note_prefix)) {
			out.keys.push_back(std::move(node.keys[i]));
			out.items.push_back(std::move(node.items[i]));
		}
	return out;
}

Node text_node(std::string_view text)
{
	Node node;
	node.kind = Node::Kind::text;
	node.text = text;
	return node;
}

} // namespace

void insert_group_mode(Node &tree, std::string_view mode)
{
	Node *groups = member(tree, "source_groups");
	if (!groups || groups->kind != Node::Kind::array)
		return;
	for (Node &item : groups->items) {
		if (item.kind != Node::Kind::object)
			continue;
		Node *written = member(item, "mode");
		if (written && written->kind == Node::Kind::null) {
			*written = text_node(mode);
		} else if (!written) {
			item.keys.emplace_back("mode");
			item.items.push_back(text_node(mode));
		}
	}
}

Node materialised(Node tree, const model::Policy &policy)
{
	Node out = complete(std::move(tree), Kind::document);
	Node &default_policy = out.items.front(); // the first key of the table
	if (default_policy.kind == Node::Kind::null)
		default_policy = text_node(policy.default_policy == model::Action::allow ? "allow" : "deny");
	return out;
}

} // namespace neuwerk::policy

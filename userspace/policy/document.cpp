// The neutral tree behind JSON and YAML, and the limits on what it may grow to.
#include "policy/document.h"

#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::policy {

namespace {

// Moves the items to memory of exactly their size. That in which they grew serves the next node.
template <typename Item>
void fit(std::vector<Item> &items, std::vector<Item> &spare)
{
	spare = std::exchange(items, std::vector<Item>(std::make_move_iterator(items.begin()),
						       std::make_move_iterator(items.end())));
	spare.clear();
}

} // namespace

const Node *member(const Node &object, std::string_view key)
{
	const auto at = std::ranges::find(object.keys, key);
	return at == object.keys.end() ? nullptr
				       : &object.items[static_cast<std::size_t>(at - object.keys.begin())];
}

Node *member(Node &object, std::string_view key)
{
	return const_cast<Node *>(member(std::as_const(object), key));
}

std::string_view kind_name(Node::Kind kind)
{
	switch (kind) {
	case Node::Kind::null:
		return "null";
	case Node::Kind::boolean:
		return "true or false";
	case Node::Kind::integer:
		return "a number";
	case Node::Kind::real:
		return "a fraction or a very large number";
	case Node::Kind::text:
		return "text";
	case Node::Kind::array:
		return "a list";
	case Node::Kind::object:
		return "an object";
	}
	return "nothing";
}

std::string TreeBuilder::open(Node::Kind kind, std::uint32_t line)
{
	if (open_.size() == depth_limit)
		return text("nested deeper than ", depth_limit, " levels");
	Node node;
	node.kind = kind;
	node.line = line;
	if (open_.size() < spare_.size()) {
		node.items = std::move(spare_[open_.size()].items);
		node.keys = std::move(spare_[open_.size()].keys);
	}
	open_.push_back(std::move(node));
	keys_.emplace_back();
	return {};
}

void TreeBuilder::put(Node node)
{
	if (open_.empty()) {
		root_ = std::move(node);
		return;
	}
	if (open_.back().kind == Node::Kind::object) {
		Key &key = keys_.back();
		node.line = key.line;
		open_.back().keys.push_back(std::move(key.text));
		key.is_set = false;
	}
	open_.back().items.push_back(std::move(node));
}

std::string TreeBuilder::close()
{
	Node node = std::move(open_.back());
	open_.pop_back();
	keys_.pop_back();
	if (merges_)
		if (std::string problem = merge(node); !problem.empty())
			return problem;

	std::vector<std::string_view> keys(node.keys.begin(), node.keys.end());
	std::sort(keys.begin(), keys.end());
	const auto twice = std::adjacent_find(keys.begin(), keys.end());
	if (twice != keys.end())
		return text("key ", quoted(*twice), " occurs twice in one object");

	spare_.resize(std::max(spare_.size(), open_.size() + 1));
	fit(node.items, spare_[open_.size()].items);
	fit(node.keys, spare_[open_.size()].keys);

	// The children were counted when they were added.
	if (++nodes_ > node_limit)
		return text("more than ", node_limit, " values");
	put(std::move(node));
	return {};
}

// What is written beside << wins over what it brings, and the earlier of several objects over the later.
std::string TreeBuilder::merge(Node &object)
{
	const auto at = std::find(object.keys.begin(), object.keys.end(), "<<");
	if (at == object.keys.end())
		return {};
	const auto place = at - object.keys.begin();
	Node brought = std::move(object.items[static_cast<std::size_t>(place)]);
	object.keys.erase(at);
	object.items.erase(object.items.begin() + place);
	std::vector<Node> sources;
	if (brought.kind == Node::Kind::array)
		sources = std::move(brought.items);
	else
		sources.push_back(std::move(brought));
	for (Node &source : sources) {
		if (source.kind != Node::Kind::object)
			return text("<< merges an object or a list of them, not ", kind_name(source.kind));
		for (std::size_t i = 0; i < source.keys.size(); i++) {
			if (member(object, source.keys[i]))
				continue;
			object.keys.push_back(std::move(source.keys[i]));
			object.items.push_back(std::move(source.items[i]));
		}
	}
	return {};
}

std::string TreeBuilder::key(std::string text, std::uint32_t line)
{
	text_bytes_ += text.size();
	keys_.back() = {std::move(text), line, true};
	return {};
}

std::string TreeBuilder::add(Node node)
{
	if (std::string problem = charge(node); !problem.empty())
		return problem;
	put(std::move(node));
	return {};
}

bool TreeBuilder::expects_key() const
{
	return !open_.empty() && open_.back().kind == Node::Kind::object && !keys_.back().is_set;
}

const Node &TreeBuilder::last() const
{
	return open_.empty() ? root_ : open_.back().items.back();
}

Node TreeBuilder::take()
{
	return std::move(root_);
}

std::string TreeBuilder::charge(const Node &node)
{
	nodes_++;
	text_bytes_ += node.text.size();
	for (const std::string &key : node.keys)
		text_bytes_ += key.size();
	if (nodes_ > node_limit)
		return text("more than ", node_limit, " values");
	if (text_bytes_ > text_limit_bytes)
		return text("more than ", text_limit_bytes, " bytes of text");
	for (const Node &item : node.items)
		if (std::string problem = charge(item); !problem.empty())
			return problem;
	return {};
}

bool has_lines(std::string_view document)
{
	return document.find('\n') < document.find_last_not_of(" \t\r\n");
}

} // namespace neuwerk::policy

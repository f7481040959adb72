// Stores the content of a node: in the node itself if it fits 8 bytes, else in one reference-counted block.
#include "policy/node/node.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <new>

namespace neuwerk::policy {

static_assert(sizeof(Node) == 16);

Node Node::of_boolean(bool value)
{
	Node node = of_integer(value);
	node.head_.kind = Kind::boolean;
	return node;
}

Node Node::of_integer(std::int64_t value)
{
	Node node;
	node.head_.kind = Kind::integer;
	node.content_.integer = value;
	return node;
}

Node Node::of_real(std::string_view written)
{
	Node node = of_text(written);
	node.head_.kind = Kind::real;
	return node;
}

Node Node::of_text(std::string_view value)
{
	Node node;
	node.head_.kind = Kind::text;
	if (value.size() > sizeof node.content_.short_text) {
		value.copy(static_cast<char *>(node.allocate(value.size(), 1)), value.size());
		return node;
	}
	node.content_ = {.short_text = {}};
	node.head_.short_text_bytes =
		static_cast<std::uint8_t>(value.copy(node.content_.short_text, value.size()));
	return node;
}

Node Node::of_items(std::span<const Node> items)
{
	return collection(Kind::array, items.size(), [&](std::size_t at) { return items[at]; });
}

Node Node::of_members(std::span<const Node> members)
{
	const std::size_t count = members.size() / 2;
	return collection(Kind::object, 2 * count, [&](std::size_t at) {
		return members[at < count ? 2 * at : 2 * (at - count) + 1];
	});
}

template <typename ChildAt>
Node Node::collection(Kind kind, std::size_t count, const ChildAt &child_at)
{
	Node node;
	node.head_.kind = kind;
	std::size_t height = 0;
	if (count != 0) {
		auto *const slots = static_cast<Node *>(node.allocate(count, sizeof(Node)));
		for (std::size_t at = 0; at < count; at++)
			height = std::max(height, std::construct_at(slots + at, child_at(at))->height());
	}
	node.head_.height = static_cast<std::uint8_t>(
		std::min<std::size_t>(height + 1, std::numeric_limits<std::uint8_t>::max()));
	return node;
}

void *Node::allocate(std::size_t count, std::size_t element_bytes)
{
	void *memory = ::operator new(sizeof(Block) + count * element_bytes);
	content_.block = new (memory) Block{1, static_cast<std::uint32_t>(count)};
	head_.has_block = true;
	return content_.block + 1;
}

void Node::release() noexcept
{
	if (--content_.block->reference_count > 0)
		return;
	std::ranges::destroy(children());
	::operator delete(content_.block);
}

std::int64_t Node::integer() const
{
	return head_.kind == Kind::integer || head_.kind == Kind::boolean ? content_.integer : 0;
}

const Node *member(const Node &object, std::string_view key)
{
	const std::span<const Node> keys = object.keys();
	for (std::size_t i = 0; i < keys.size(); i++)
		if (keys[i].text() == key)
			return &object.items()[i];
	return nullptr;
}

Node with_member(const Node &object, std::string_view key, Node value)
{
	const std::span<const Node> keys = object.keys(), items = object.items();
	const Node *old = member(object, key);
	if (old)
		value.set_line(old->line());
	const std::size_t changed = old ? old - items.data() : keys.size(),
			  count = keys.size() + (old ? 0 : 1);
	Node copy = Node::collection(Node::Kind::object, 2 * count, [&](std::size_t at) {
		if (at < count)
			return at < keys.size() ? keys[at] : Node::of_text(key);
		return at - count == changed ? value : items[at - count];
	});
	copy.set_line(object.line());
	return copy;
}

Node without_member(const Node &object, std::string_view key)
{
	const Node *old = member(object, key);
	if (!old)
		return object;
	const std::size_t removed = old - object.items().data(), count = object.keys().size() - 1;
	Node copy = Node::collection(Node::Kind::object, 2 * count, [&](std::size_t at) {
		const std::size_t index = at % count;
		return (at < count ? object.keys() : object.items())[index < removed ? index : index + 1];
	});
	copy.set_line(object.line());
	return copy;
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

} // namespace neuwerk::policy

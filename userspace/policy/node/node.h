// Defines one value of a policy document, in whatever syntax the document was written.
//
// A document may have millions of values, so a node takes 16 bytes. Nodes are immutable and a copy shares the
// content of the original, so a YAML alias costs one node. Copies of one node must stay on one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

namespace neuwerk::policy {

class Node {
public:
	enum class Kind : std::uint8_t { null, boolean, integer, real, text, array, object };

	Node() = default;
	[[nodiscard]] static Node of_boolean(bool value);
	[[nodiscard]] static Node of_integer(std::int64_t value);
	[[nodiscard]] static Node of_real(std::string_view written);
	[[nodiscard]] static Node of_text(std::string_view value);
	[[nodiscard]] static Node of_items(std::span<const Node> items);
	// Keys and values alternate. The keys are texts, and unique.
	[[nodiscard]] static Node of_members(std::span<const Node> members);

	Node(const Node &other) noexcept : head_(other.head_), content_(other.content_)
	{
		if (head_.has_block)
			content_.block->reference_count++;
	}
	Node(Node &&other) noexcept : head_(std::exchange(other.head_, {})), content_(other.content_) {}
	Node &operator=(Node other) noexcept
	{
		std::swap(head_, other.head_);
		std::swap(content_, other.content_);
		return *this;
	}
	~Node()
	{
		if (head_.has_block)
			release();
	}

	[[nodiscard]] Kind kind() const
	{
		return head_.kind;
	}
	// Where its key or the node itself begins, from 1. It is 0 if the document has only one line.
	[[nodiscard]] std::uint32_t line() const
	{
		return head_.line;
	}
	void set_line(std::uint32_t line)
	{
		head_.line = line;
	}
	// The levels of arrays and objects, this one included. It stops growing at 255.
	[[nodiscard]] std::size_t height() const
	{
		return head_.height;
	}

	// Each is 0 or empty for the other kinds. A view is valid while this node is not moved or destroyed.
	[[nodiscard]] std::int64_t integer() const;        // also of a boolean: 0 or 1
	[[nodiscard]] std::string_view text() const;       // also of a real: as it was written
	[[nodiscard]] std::span<const Node> items() const; // also of an object: its values
	[[nodiscard]] std::span<const Node> keys() const;  // one text per item

private:
	// `size` characters or nodes follow it in memory. An object has its keys first, then its values.
	struct alignas(std::int64_t) Block {
		std::uint32_t reference_count;
		std::uint32_t size;
	};
	struct Head {
		Kind kind = Kind::null;
		bool has_block = false;
		std::uint8_t short_text_bytes = 0;
		std::uint8_t height = 0;
		std::uint32_t line = 0;
	};
	union Content {
		std::int64_t integer;
		char short_text[sizeof(std::int64_t)];
		Block *block;
	};

	friend Node with_member(const Node &object, std::string_view key, Node value);
	friend Node without_member(const Node &object, std::string_view key);

	// `child_at` returns the children in the order in which they are stored.
	template <typename ChildAt>
	[[nodiscard]] static Node collection(Kind kind, std::size_t count, const ChildAt &child_at);
	[[nodiscard]] void *allocate(std::size_t count, std::size_t element_bytes);
	[[nodiscard]] std::span<const Node> children() const;
	void release() noexcept;

	Head head_;
	Content content_{};
};

inline std::span<const Node> Node::children() const
{
	if (!head_.has_block || (head_.kind != Kind::array && head_.kind != Kind::object))
		return {};
	return {reinterpret_cast<const Node *>(content_.block + 1), content_.block->size};
}

inline std::string_view Node::text() const
{
	if (head_.kind != Kind::text && head_.kind != Kind::real)
		return "";
	if (!head_.has_block)
		return {content_.short_text, head_.short_text_bytes};
	return {reinterpret_cast<const char *>(content_.block + 1), content_.block->size};
}

inline std::span<const Node> Node::items() const
{
	const std::span<const Node> all = children();
	return head_.kind == Kind::object ? all.last(all.size() / 2) : all;
}

inline std::span<const Node> Node::keys() const
{
	const std::span<const Node> all = children();
	return all.first(head_.kind == Kind::object ? all.size() / 2 : 0);
}

// The value of a key; nullptr if the object has no such key, or the node is no object.
[[nodiscard]] const Node *member(const Node &object, std::string_view key);
// The same for many keys of one object, most of which are absent. The object must outlive it.
class MemberFinder {
public:
	explicit MemberFinder(const Node &object) : object_(object)
	{
		for (const Node &key : object.keys())
			present_ |= bit_of(key.text());
	}
	[[nodiscard]] const Node *find(std::string_view key) const
	{
		return present_ & bit_of(key) ? member(object_, key) : nullptr;
	}

private:
	static std::uint64_t bit_of(std::string_view key)
	{
		return std::uint64_t{1}
		       << (key.empty() ? 0 : (7 * key.size() + key.front() + key.back()) % 64);
	}

	const Node &object_;
	std::uint64_t present_ = 0;
};
// Copies of an object in which the key has this value, or is absent. A new key goes last.
[[nodiscard]] Node with_member(const Node &object, std::string_view key, Node value);
[[nodiscard]] Node without_member(const Node &object, std::string_view key);

// "text", "an object": for messages.
[[nodiscard]] std::string_view kind_name(Node::Kind kind);

} // namespace neuwerk::policy

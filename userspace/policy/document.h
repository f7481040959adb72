// A document as a neutral tree, whatever syntax it was written in; and how the syntaxes are read into it.
#pragma once

#include "base/result.h"
#include "base/syntax_fault.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// What a document may hold, so that a small one cannot become a large tree (YAML aliases).
inline constexpr std::size_t node_limit = 1u << 22;
inline constexpr std::size_t text_limit_bytes = 64u << 20;
inline constexpr std::size_t depth_limit = 32;

struct Node {
	enum class Kind { null, boolean, integer, real, text, array, object };

	Kind kind = Kind::null;
	std::uint32_t line = 0;        // where its key or itself begins, from 1; 0: the document has one line
	std::int64_t integer = 0;      // of a boolean: 0 or 1
	std::string text;              // of a real: as written
	std::vector<Node> items;       // of an array; of an object the values
	std::vector<std::string> keys; // of an object, one per item, unique
};

// The value of a key; nullptr: the object has none of this name, or the node is no object.
[[nodiscard]] const Node *member(const Node &object, std::string_view key);
[[nodiscard]] Node *member(Node &object, std::string_view key);

// "text", "an object": for messages.
[[nodiscard]] std::string_view kind_name(Node::Kind kind);

// Builds the tree from the events of a parser. Every function returns "" or what is wrong.
class TreeBuilder {
public:
	// `merges`: the key << of an object stands for the keys of another one, or of a list of them, as in
	// YAML.
	explicit TreeBuilder(bool merges = false) : merges_(merges) {}
	[[nodiscard]] std::string open(Node::Kind kind, std::uint32_t line); // array or object
	[[nodiscard]] std::string close();
	[[nodiscard]] std::string key(std::string text, std::uint32_t line);
	[[nodiscard]] std::string add(Node node);
	[[nodiscard]] bool expects_key() const;
	// The node that was completed last; invalidated by the next event.
	[[nodiscard]] const Node &last() const;
	[[nodiscard]] Node take();

	// Counts a node, with everything below it, towards the limits; add() does so itself.
	[[nodiscard]] std::string charge(const Node &node);

private:
	[[nodiscard]] static std::string merge(Node &object);

	bool merges_;
	Node root_;
	std::vector<Node> open_;  // from the outermost inwards
	std::vector<Node> spare_; // memory for the items and keys of the next one, by depth
	struct Key {
		std::string text;
		std::uint32_t line = 0;
		bool is_set = false;
	};
	void put(Node node);    // where the next value belongs
	std::vector<Key> keys_; // that wait for their value, one per open node
	std::size_t nodes_ = 0;
	std::size_t text_bytes_ = 0;
};

// In any encoding of base/saved_text.h. Fail with invalid_argument: "line 3, column 14: what is wrong". Merge
// keys of YAML (<<) are merged.
[[nodiscard]] Result<Node> read_json(std::string_view document);
[[nodiscard]] Result<Node> read_yaml(std::string_view document);

// Indented, with a final line break, or compact: without any blank.
enum class Layout { indented, compact };
[[nodiscard]] std::string write_json(const Node &node, Layout layout = Layout::indented);
void append_json(const Node &node, std::string &out); // compact
void append_json(std::string_view text, std::string &out);
// Block style; read_yaml gives the same tree back.
[[nodiscard]] std::string write_yaml(const Node &node);

// Whether naming a line helps to find a place.
[[nodiscard]] bool has_lines(std::string_view document);

using neuwerk::quoted; // for messages

} // namespace neuwerk::policy

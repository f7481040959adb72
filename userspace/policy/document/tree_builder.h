// Builds the tree of a policy document from the events of a parser, and enforces its limits at each event.
#pragma once

#include "policy/node/node.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// A function that returns false has set problem(). The builder must not be used after that.
class TreeBuilder {
public:
	[[nodiscard]] bool open(Node::Kind kind, std::uint32_t line); // an array or an object
	[[nodiscard]] bool close();
	void key(std::string_view name, std::uint32_t line);
	// Makes the next key YAML's <<, which brings in the members of an object or of a list of objects.
	void merge_next_key();
	// Counts the node and everything in it towards the limits, so an alias counts as if it were expanded.
	[[nodiscard]] bool add(Node node, std::uint32_t line);

	[[nodiscard]] bool expects_key() const;
	// The node that was completed last. After the last event it is the root.
	[[nodiscard]] const Node &last() const
	{
		return pending_.back();
	}
	[[nodiscard]] const std::string &problem() const
	{
		return problem_;
	}

private:
	struct Open {
		Node::Kind kind;
		std::uint32_t line;
		std::size_t first;                         // the index of its first child in `pending_`
		std::optional<std::size_t> merge_key = {}; // its position in pending_
	};

	[[nodiscard]] bool finish_members(const Open &object);
	[[nodiscard]] bool append_merged(const Node &source);
	[[nodiscard]] bool charge(const Node &node);
	[[nodiscard]] bool refuse(std::string what);
	void put(Node node, std::uint32_t line);

	std::vector<Open> open_;    // from the outermost inwards
	std::vector<Node> pending_; // the children of all open nodes; keys and values alternate in an object
	std::array<Node, 64> recent_keys_; // by hash; equal keys share their text
	std::size_t value_count_ = 0;
	std::size_t merged_count_ = 0;
	std::size_t text_bytes_ = 0;
	std::string problem_;
};

} // namespace neuwerk::policy

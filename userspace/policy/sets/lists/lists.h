// Holds the content of a feed or a Kubernetes scope as text, divided so that a small change touches one part.
//
// A line is a key, such as a network or a hostname, and further fields after tabs. The hash of the key
// selects the bucket, whose lines are sorted. Equal content therefore has equal parts on every node. The
// store, the cache and the distribution stream all carry these parts.
#pragma once

#include "base/result.h"

#include <array>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::sets {

inline constexpr std::size_t bucket_count = 256;
inline constexpr std::size_t head_index = bucket_count; // This part describes the whole list.
inline constexpr std::size_t part_count = bucket_count + 1;
inline constexpr std::size_t part_limit_bytes = std::size_t{4} << 20;

// Immutable, and cheap to copy.
class Part {
public:
	Part() = default;
	explicit Part(std::string text);
	[[nodiscard]] static Part
	of_lines(std::vector<std::string_view> lines); // in any order, without line feeds

	[[nodiscard]] std::string_view text() const
	{
		return content_ ? std::string_view(content_->text) : std::string_view();
	}
	[[nodiscard]] std::string_view digest() const // SHA-256; empty for an empty part
	{
		return content_ ? std::string_view(content_->digest) : std::string_view();
	}
	[[nodiscard]] std::vector<std::string_view> lines() const;
	bool operator==(const Part &other) const
	{
		return digest() == other.digest();
	}

private:
	struct Content {
		std::string text, digest;
	};
	std::shared_ptr<const Content> content_;
};

using Parts = std::array<Part, part_count>;

struct List {
	explicit List(Parts all);
	List() : List(Parts()) {}
	[[nodiscard]] std::vector<std::string_view> find(std::string_view key) const; // its lines

	Parts parts;
	std::string digest;
};
using SharedList = std::shared_ptr<const List>;
using Lists = std::map<std::string, SharedList, std::less<>>; // by name

// Feeds and scopes have different producers, so they are distributed separately.
enum class ListKind { feed, scope };
inline constexpr std::array list_kinds{ListKind::feed, ListKind::scope};

[[nodiscard]] std::vector<std::string_view> lines_of(std::string_view text);
[[nodiscard]] std::size_t bucket_of(std::string_view key);
[[nodiscard]] std::string_view take_field(std::string_view &line); // up to the next tab
[[nodiscard]] std::string digest_of(const Lists &lists);

} // namespace neuwerk::sets

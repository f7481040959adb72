// Collects the children of open nodes on one stack, resolves merge keys and finds duplicate keys.
#include "policy/document/tree_builder.h"

#include "base/text.h"
#include "policy/document/document.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace neuwerk::policy {

namespace {

constexpr std::size_t compared_key_limit_count = 16; // Comparing all pairs is faster than sorting up to here.

bool are_keys_distinct(std::span<const Node> members)
{
	for (std::size_t i = 2; i < members.size(); i += 2)
		for (std::size_t earlier = 0; earlier < i; earlier += 2)
			if (members[earlier].text() == members[i].text())
				return false;
	return true;
}

// The positions of the keys that repeat an earlier key, in ascending order. Keys and values alternate in
// `members`. Sorting takes O(n log n) also for keys that were chosen to collide; the hash only speeds it up.
std::vector<std::uint32_t> repeated_keys(std::span<const Node> members)
{
	struct Entry {
		std::uint32_t hash, position;
	};
	std::vector<std::uint32_t> repeated;
	if (members.size() <= 2 * compared_key_limit_count && are_keys_distinct(members))
		return repeated;
	std::vector<Entry> entries;
	entries.reserve(members.size() / 2);
	for (std::uint32_t i = 0; i < members.size(); i += 2)
		entries.push_back(
			{static_cast<std::uint32_t>(std::hash<std::string_view>()(members[i].text())), i});
	const auto is_before = [&](Entry a, Entry b) {
		return a.hash != b.hash ? a.hash < b.hash
					: members[a.position].text() < members[b.position].text();
	};
	std::stable_sort(entries.begin(), entries.end(), is_before);
	for (std::size_t i = 1; i < entries.size(); i++)
		if (!is_before(entries[i - 1], entries[i]))
			repeated.push_back(entries[i].position);
	std::ranges::sort(repeated);
	return repeated;
}

} // namespace

bool TreeBuilder::open(Node::Kind kind, std::uint32_t line)
{
	if (open_.size() == depth_limit)
		return refuse(text("nested deeper than ", depth_limit, " levels"));
	open_.push_back({kind, line, pending_.size()});
	return true;
}

bool TreeBuilder::close()
{
	const Open closed = open_.back();
	open_.pop_back();
	const bool is_object = closed.kind == Node::Kind::object;
	if (is_object && !finish_members(closed))
		return false;
	const auto children = std::span(pending_).subspan(closed.first);
	Node node = is_object ? Node::of_members(children) : Node::of_items(children);
	pending_.resize(closed.first);
	if (node.height() > depth_limit) // through aliases
		return refuse(text("nested deeper than ", depth_limit, " levels"));
	if (!charge(Node())) // its children were counted when they were added
		return false;
	put(std::move(node), closed.line);
	return true;
}

// A key that is written beside << wins over a merged one, and an earlier merged object over a later one.
bool TreeBuilder::finish_members(const Open &object)
{
	const std::size_t first = object.first;
	std::size_t written_end = pending_.size();
	if (object.merge_key) {
		const auto entry = pending_.begin() + static_cast<std::ptrdiff_t>(*object.merge_key);
		const Node merged = std::move(entry[1]);
		pending_.erase(entry, entry + 2);
		written_end -= 2;
		for (const Node &source :
		     merged.kind() == Node::Kind::array ? merged.items() : std::span(&merged, 1))
			if (!append_merged(source))
				return false;
	}
	const std::span<Node> members = std::span(pending_).subspan(first);
	const std::vector<std::uint32_t> repeated = repeated_keys(members);
	if (repeated.empty())
		return true;
	if (first + repeated.front() < written_end)
		return refuse(text("key ", quoted(members[repeated.front()].text()),
				   " occurs twice in one object"));
	std::size_t kept = repeated.front();
	for (std::size_t at = kept, next = 0; at < members.size(); at += 2) {
		if (next < repeated.size() && repeated[next] == at) {
			next++;
			continue;
		}
		members[kept++] = std::move(members[at]);
		members[kept++] = std::move(members[at + 1]);
	}
	pending_.resize(first + kept);
	return true;
}

bool TreeBuilder::append_merged(const Node &source)
{
	if (source.kind() != Node::Kind::object)
		return refuse(text("<< merges an object or a list of them, not ", kind_name(source.kind())));
	merged_count_ += source.keys().size();
	if (merged_count_ > merged_limit_count)
		return refuse(text("<< merges more than ", merged_limit_count, " keys in this document"));
	for (std::size_t i = 0; i < source.keys().size(); i++) {
		pending_.push_back(source.keys()[i]);
		pending_.push_back(source.items()[i]);
	}
	return true;
}

void TreeBuilder::key(std::string_view name, std::uint32_t line)
{
	text_bytes_ += name.size(); // checked with its value
	Node &recent = recent_keys_[std::hash<std::string_view>()(name) % recent_keys_.size()];
	if (recent.kind() != Node::Kind::text || recent.text() != name)
		recent = Node::of_text(name);
	pending_.push_back(recent);
	pending_.back().set_line(line);
}

void TreeBuilder::merge_next_key()
{
	if (!open_.back().merge_key)
		open_.back().merge_key = pending_.size();
}

bool TreeBuilder::add(Node node, std::uint32_t line)
{
	if (!charge(node))
		return false;
	put(std::move(node), line);
	return true;
}

void TreeBuilder::put(Node node, std::uint32_t line)
{
	const bool is_member = !open_.empty() && open_.back().kind == Node::Kind::object;
	node.set_line(is_member ? pending_.back().line() : line);
	pending_.push_back(std::move(node));
}

bool TreeBuilder::expects_key() const
{
	return !open_.empty() && open_.back().kind == Node::Kind::object &&
	       (pending_.size() - open_.back().first) % 2 == 0;
}

bool TreeBuilder::charge(const Node &node)
{
	text_bytes_ += node.text().size();
	for (const Node &name : node.keys())
		text_bytes_ += name.text().size();
	if (++value_count_ > node_limit)
		return refuse(text("more than ", node_limit, " values"));
	if (text_bytes_ > text_limit_bytes)
		return refuse(text("more than ", text_limit_bytes, " bytes of text"));
	return std::ranges::all_of(node.items(), [&](const Node &item) { return charge(item); });
}

bool TreeBuilder::refuse(std::string what)
{
	problem_ = std::move(what);
	return false;
}

} // namespace neuwerk::policy

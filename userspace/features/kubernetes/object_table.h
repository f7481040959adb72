// Holds the pods or nodes of one scope, as the lists and watch events of the API server describe them.
#pragma once

#include "policy/sets/lists/scope_lines.h"

#include <bitset>
#include <set>

namespace neuwerk::kubernetes {

// It does no I/O. An error is unavailable, or conflict if the resource version is too old.
class ObjectTable {
public:
	static constexpr std::size_t object_limit_count = 150'000;
	static constexpr std::size_t event_limit_bytes = std::size_t{8} << 20;

	// Adds one page of a list. Returns the token for the next page, or the empty string.
	[[nodiscard]] Result<std::string> add_page(std::string_view json);
	// Applies the complete events among the bytes of a watch so far.
	[[nodiscard]] Result<> add_events(std::string_view bytes);
	void begin_watch()
	{
		partial_event_.clear();
	}

	[[nodiscard]] const std::string &resource_version() const
	{
		return resource_version_;
	}
	[[nodiscard]] std::size_t size() const // of the objects that have an address
	{
		return lines_of_.size();
	}
	// Returns null if nothing has changed since the last call.
	[[nodiscard]] sets::SharedList take_list();

private:
	[[nodiscard]] Result<> apply(std::string_view event);
	[[nodiscard]] Result<> put(const std::string &name, std::vector<std::string> lines);

	std::map<std::string, std::vector<std::string>> lines_of_; // by the name of the object
	std::array<std::set<std::string>, sets::bucket_count> buckets_;
	std::bitset<sets::bucket_count> changed_ = ~std::bitset<sets::bucket_count>();
	sets::Parts parts_;
	std::string resource_version_, partial_event_;
};

// Returns the message of a Status object, for an error response.
[[nodiscard]] std::string message_of_status(std::string_view json);

} // namespace neuwerk::kubernetes

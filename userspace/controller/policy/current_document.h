// Keeps a large policy document in the repository, and loads it into the current record when it is needed.
#pragma once

#include "controller/policy/policy_repository.h"
#include "policy/edit.h"

#include <optional>
#include <string_view>

namespace neuwerk::daemon {

inline constexpr std::size_t large_document_bytes = 4 << 20;

class CurrentDocument {
public:
	// Both are members of the owner. The repository may be null while the record has its document.
	CurrentDocument(api::PolicyRecord &record, PolicyRepository *const &repository)
	    : record_(record), repository_(repository)
	{
	}

	[[nodiscard]] Result<> load();
	void unload_if_large();
	// Call it when the current revision's number has passed to another document.
	void forget_summary();

	// The document is loaded when this returns true. One that cannot be read equals no other.
	[[nodiscard]] bool equals(std::string_view document);
	[[nodiscard]] Result<policy::StoredSize> stored_size();

private:
	// What is known of a large document without loading it.
	struct Summary {
		std::uint64_t revision;
		std::size_t hash;
		policy::StoredSize size;
	};
	[[nodiscard]] const Summary *summary() const; // null unless it describes the current revision

	api::PolicyRecord &record_;
	PolicyRepository *const &repository_;
	std::optional<Summary> summary_;
};

} // namespace neuwerk::daemon

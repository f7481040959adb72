// Holds this node's view of the newest stored policy revision, which may not be enforced yet.
#pragma once

#include "base/text.h"
#include "controller/config/config.h"
#include "controller/policy/current_document.h"
#include "controller/policy/generations.h"

namespace neuwerk::daemon {

struct CurrentRevision {
	CurrentRevision()
	{
		state.record.document = first_document;
		state.record.id = nil_uuid;
	}
	CurrentRevision(const CurrentRevision &) = delete;
	CurrentRevision &operator=(const CurrentRevision &) = delete;

	[[nodiscard]] PolicyOrigin origin() const
	{
		return {state.record.revision, state.record.id};
	}
	// Returns the path of policy.file, or a text such as "admin-api by alice".
	[[nodiscard]] std::string source(const PolicyConfig &config) const
	{
		const PolicyRecord &record = state.record;
		const bool is_from_file = record.source == "file" || record.source == "init";
		return is_from_file && !config.file.empty() ? config.file
							    : text(record.source, " by ", record.author);
	}

	PolicyRepository *repository = nullptr; // null until the store is open, and on a data plane
	PolicyState state;
	CurrentDocument document{state.record, repository}; // loads a large document on demand
};

} // namespace neuwerk::daemon

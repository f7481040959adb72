// Splits the records that hold a list into their elements, and joins them again.
#pragma once

#include "base/crypto/crypto.h"
#include "controller/modes/leaderless/store/projection.h"

namespace neuwerk::leaderless {

struct ListRecord {
	std::string_view key, array, id; // the record, its JSON array, and the member that names an element

	// Returns the elements by the name of their unit. The content of each has the record's key.
	[[nodiscard]] std::map<std::string, Content> split(const std::string &record) const;
	[[nodiscard]] std::vector<const Version *> elements(const Replica &replica) const;
	[[nodiscard]] std::string join(const Replica &replica, const crypto::SealingKey &sealing,
				       Projection &projection) const;
};

// Takes the key of a record or the name of a unit. Returns nullptr if it belongs to no list.
[[nodiscard]] const ListRecord *list_record_of(std::string_view name);

} // namespace neuwerk::leaderless

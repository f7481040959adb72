// Chooses the records that make room in a full database.
//
// 1. The clients with the most records lose their oldest ones, until they have as many as the next client.
// 2. If the clients of the last day together have a quarter of all records, and more than any older client,
// only they lose records. Forged addresses would otherwise get one share each.
#pragma once

#include "base/storage/storage.h"

namespace neuwerk::history {

// Deletes about one record in a hundred.
[[nodiscard]] Result<> evict(storage::Database &database, std::int64_t now_ms);

} // namespace neuwerk::history

// Another door of state/: copies of the records as files, beside any Store that is open.
//
// A copy is what Store::backup_to() makes: alone in a directory, as state.db, it is a Store that goes on from
// there.
#pragma once

#include "store/consensus/whole_log.h"

#include <string>

namespace neuwerk::state {

// The last entry that its records show.
using CopyEnd = consensus::LogEnd;

// Checks every row. Fails with corrupt, naming the file, and with internal for a newer format.
[[nodiscard]] Result<CopyEnd> check_copy(const std::string &path);

// What a node still holds whose cluster is lost for good: its records and its whole log (apply_whole_log), as
// a copy `<directory>/state.db`. `directory` is made; `store`, the directory of the node's Store, which
// nobody may have open, stays as it is.
[[nodiscard]] Result<CopyEnd> salvage(const std::string &store, const std::string &directory);

} // namespace neuwerk::state

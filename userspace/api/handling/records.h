// Updates whole records by read-modify-write, without losing concurrent updates.
#pragma once

#include "base/result.h"
#include "store/state/session.h"

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::api {

// Maps the current value (nullopt: no record) to the new one. After an error nothing is written. It is called
// again after each conflict with another writer.
using Change = std::function<Result<std::string>(const std::optional<std::string> &current)>;

[[nodiscard]] Result<> rewrite(state::Session &session, const std::string &key, const Change &change);

// A record under one fixed key that many writers change, such as a list.
class Document {
public:
	Document(state::Store &store, std::string key);
	[[nodiscard]] Result<std::optional<std::string>> read() const;
	[[nodiscard]] Result<> change(state::Session &session, const Change &change);

private:
	state::Store &store_;
	std::string key_;
	std::mutex turn_; // serialises this node's writers, which avoids conflicts between them
};

} // namespace neuwerk::api

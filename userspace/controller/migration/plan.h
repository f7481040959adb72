// What a directory of the earlier implementation becomes, before anything is written. Inside this room only.
#pragma once

#include "controller/migration/old_directory.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::migration {

struct Item {
	std::string key, value; // of the record
	std::string file;       // that it comes from
	// False for what differs from one reading to the next, or changes by itself.
	bool is_compared = true;
};

struct Plan {
	std::vector<Item> items; // in the order in which they are compared
	std::optional<api::PolicyRecord> policy;
	std::string policy_file;
	Report report;
};

struct Reading {
	const OldDirectory &directory;
	const Order &order;
	const crypto::SealingKey &sealing; // of the records
	Plan plan;
};

// Each adds its part to the plan, or fails with the path of a file and what is wrong with it.
[[nodiscard]] Result<> read_keys(Reading &reading);
[[nodiscard]] Result<> read_policy(Reading &reading);
[[nodiscard]] Result<> read_accounts(Reading &reading);
[[nodiscard]] Result<> read_tokens(Reading &reading);
[[nodiscard]] Result<> read_http_ca(Reading &reading);
[[nodiscard]] Result<> read_intercept_ca(Reading &reading);
[[nodiscard]] Result<> read_integrations(Reading &reading);
[[nodiscard]] Result<> read_sso_providers(Reading &reading);
[[nodiscard]] Result<> read_settings(Reading &reading);

[[nodiscard]] Result<Plan> read_plan(const OldDirectory &directory, const Order &order,
				     const crypto::SealingKey &sealing);

// Fails with invalid_argument and names the first difference between records and directory.
[[nodiscard]] Result<> compare(const Plan &plan, const Order &order, const state::Store &store,
			       const crypto::SealingKey &sealing);

} // namespace neuwerk::migration

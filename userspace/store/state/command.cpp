// A write becomes a StateCommand.
#include "store/state/command.h"

#include "base/compression.h"
#include "base/text.h"
#include "neuwerk/v1/state.pb.h"
#include "store/records/records.h"

#include <utility>

namespace neuwerk::state {

namespace {

// Below, zstd saves less than its own header and table cost.
constexpr std::size_t compressed_from_bytes = 4096;

Result<> check_key(const Operation &operation)
{
	const bool may_be_empty = operation.kind == Operation::Kind::collect;
	if (operation.key.empty() && !may_be_empty)
		return fail(ErrorKind::invalid_argument, "write: a key is empty");
	if (operation.key.size() > key_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("write: key ", operation.key.substr(0, 64), "…: ", operation.key.size(),
				 " bytes are too large, ", key_limit_bytes, " are allowed"));
	return {};
}

Result<> add_put(const Operation &operation, v1::StateOperation::Put &put)
{
	if (operation.value.size() > value_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("write: ", operation.key, ": the value is too large: ",
				 operation.value.size(), " bytes, ", value_limit_bytes, " are allowed"));
	put.set_key(operation.key);
	if (operation.value.size() > compressed_from_bytes)
		if (auto packed = zstd::compress(operation.value, zstd::Level::standard);
		    packed.size() < operation.value.size()) {
			put.set_value(std::move(packed));
			put.set_unpacked_bytes(operation.value.size());
			return {};
		}
	put.set_value(operation.value);
	return {};
}

Result<> add(const Operation &operation, v1::StateOperation &to)
{
	if (auto checked = check_key(operation); !checked)
		return checked;
	switch (operation.kind) {
	case Operation::Kind::put:
		return add_put(operation, *to.mutable_put());
	case Operation::Kind::erase:
		to.mutable_erase()->set_key(operation.key);
		return {};
	case Operation::Kind::require_revision:
		to.mutable_require()->set_key(operation.key);
		to.mutable_require()->set_revision(operation.revision);
		return {};
	case Operation::Kind::collect:
		to.mutable_collect()->set_prefix(operation.key);
		to.mutable_collect()->set_cutoff_ms(operation.cutoff_ms);
		return {};
	}
	return fail(ErrorKind::internal, "write: an operation of no known kind");
}

} // namespace

Operation put(std::string key, std::string value)
{
	return {.kind = Operation::Kind::put, .key = std::move(key), .value = std::move(value)};
}

Operation erase(std::string key)
{
	return {.kind = Operation::Kind::erase, .key = std::move(key), .value = {}};
}

Operation require(std::string key, std::uint64_t revision)
{
	return {.kind = Operation::Kind::require_revision,
		.key = std::move(key),
		.value = {},
		.revision = revision};
}

Operation collect(std::string prefix, std::int64_t cutoff_ms)
{
	return {.kind = Operation::Kind::collect,
		.key = std::move(prefix),
		.value = {},
		.cutoff_ms = cutoff_ms};
}

std::uint32_t version_of(const Write &write)
{
	for (const Operation &operation : write.operations)
		if (operation.kind == Operation::Kind::put &&
		    operation.key.starts_with(records::key::policy_edits))
			return policy_edits_version;
	return first_command_version;
}

Result<std::string> encode(const Write &write, std::int64_t leader_time_ms, std::uint32_t version,
			   std::size_t limit_count)
{
	if (write.operations.empty())
		return fail(ErrorKind::invalid_argument, "write: no operation");
	if (write.operations.size() > limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("write: ", write.operations.size(), " operations are too many, ",
				 limit_count, " are allowed"));
	v1::StateCommand command;
	command.set_cmd_version(version);
	command.set_actor(write.actor);
	command.set_leader_time_ms(leader_time_ms);
	for (const Operation &operation : write.operations)
		if (auto added = add(operation, *command.add_operations()); !added)
			return std::unexpected(added.error());
	return command.SerializeAsString();
}

} // namespace neuwerk::state

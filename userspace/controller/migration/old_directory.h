// The earlier implementation's files, one by one. Inside this room only.
#pragma once

#include "controller/migration/migration.h"

#include <boost/json.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::migration {

namespace json = boost::json;

struct JsonFile {
	std::string path;
	json::object content;
};

// "<path>: <why>", corrupt.
[[nodiscard]] std::unexpected<Error> damaged(std::string_view path, std::string_view why);

class OldDirectory {
public:
	OldDirectory(Files &files, const Source &source) : files_(files), source_(source) {}

	[[nodiscard]] const Source &source() const
	{
		return source_;
	}
	[[nodiscard]] Files &files() const
	{
		return files_;
	}
	// nullopt: no such file.
	[[nodiscard]] Result<std::optional<std::string>> read(const std::string &path) const;
	// `name` lies below the state directory. Fails with corrupt where it holds no JSON object.
	[[nodiscard]] Result<std::optional<JsonFile>> object(std::string_view name) const;
	// Every *.json of a directory, by name; none without the directory. An index is no measure of what
	// there is: concurrent writers of the earlier implementation lost entries of it, not the files.
	[[nodiscard]] Result<std::vector<JsonFile>> objects(std::string_view directory) const;
	// But what an index names must be there: `list` in the file `index` → `directory`/<id>.json.
	[[nodiscard]] Result<> check_index(const JsonFile &index, std::string_view list,
					   std::string_view directory) const;

	// What `member` of a file of `directory` seals, with that directory's secret.key; a file from before
	// there were envelopes has it in clear, as `clear_member`.
	[[nodiscard]] Result<std::string> secret(const JsonFile &file, std::string_view directory,
						 std::string_view member,
						 std::string_view clear_member) const;

private:
	[[nodiscard]] Result<crypto::SealingKey> secret_key(std::string_view directory) const;

	Files &files_;
	const Source &source_;
};

} // namespace neuwerk::migration

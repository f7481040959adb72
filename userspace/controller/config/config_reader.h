// Reads one mapping of a YAML file by key. A key that the caller never reads is reported as unknown.
//
// A reader keeps only the first error, so the caller can read all keys and check once at the end.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

class ConfigReader {
public:
	// Fails with invalid_argument when the text is neither TOML nor one YAML mapping; an empty file is an
	// empty mapping.
	[[nodiscard]] static Result<ConfigReader> parse(std::string_view yaml);

	// Each returns whether the key is there and not null.
	//
	// A scalar that `read` turns into a value; its error is reported with the key path and the line.
	using Read = std::function<Result<>(const std::string &)>;
	bool scalar(std::string_view key, const Read &read);
	// A scalar, or a list of at most `limit` scalars.
	bool scalars(std::string_view key, std::size_t limit, const Read &read);

	using ReadSection = std::function<void(ConfigReader &)>;
	bool section(std::string_view key, const ReadSection &read);
	// A list of at most `limit` mappings.
	bool sections(std::string_view key, std::size_t limit, const ReadSection &read);

	// Accepts any value under `key`, without suggesting it as a known key.
	void pass_over(std::string_view key);

	// Returns the keys of a mapping whose keys the user chooses, in the order of the file.
	[[nodiscard]] std::vector<std::string> keys() const;
	[[nodiscard]] std::string path_of(std::string_view key) const;
	[[nodiscard]] bool is_section(std::string_view key) const;
	[[nodiscard]] bool has(std::string_view key) const;
	[[nodiscard]] bool is_null(std::string_view key) const; // written without a value
	[[nodiscard]] bool is_section(std::string_view section, std::string_view key) const;

	// Reports a fault of `key` that involves more than its own text. An empty key: this section itself.
	void refuse(std::string_view key, std::string_view what);

	// Maps the path of every key that was read and found to its line, in this section and below.
	using Written = std::map<std::string, int>;
	[[nodiscard]] const Written &written() const;

	// The first fault of this section and of those below it; closes the section, so unknown keys count.
	[[nodiscard]] Result<> finish();

	ConfigReader(ConfigReader &&) noexcept;
	~ConfigReader();

private:
	struct Node;
	explicit ConfigReader(std::unique_ptr<Node> node);
	std::unique_ptr<Node> node_;
};

} // namespace neuwerk::daemon

// Writes a downloaded backup to standard output, or to a file that is renamed when it is complete.
#pragma once

#include "base/fd.h"
#include "base/files.h"

#include <cstdint>
#include <functional>
#include <optional>

namespace neuwerk::cli {

class BackupSink {
public:
	using Output = std::function<void(std::string_view)>;

	// The path "-" selects `out`.
	BackupSink(Files &files, Output out, std::string path)
	    : files_(files), out_(std::move(out)), path_(std::move(path))
	{
	}

	[[nodiscard]] Result<> open();
	bool write(std::string_view chunk);
	// `expected_bytes`: the size that the appliance announced.
	[[nodiscard]] Result<> close(const std::string &expected_bytes);
	void give_up() const;

	[[nodiscard]] bool is_output() const
	{
		return path_ == "-";
	}
	[[nodiscard]] std::uint64_t bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] bool has_replaced() const
	{
		return has_replaced_;
	}

private:
	Files &files_;
	const Output out_;
	const std::string path_;
	std::string part_; // the temporary file
	Fd file_;
	bool has_replaced_ = false;
	std::uint64_t bytes_ = 0;
	std::optional<Error> fault_;
};

} // namespace neuwerk::cli

// Appends whole lines to a file, and rotates it by size.
//
// Each batch opens the file again, so another program may rename, truncate or delete it without a signal.
#include "base/delegated_files.h"
#include "base/fd.h"
#include "base/files.h"
#include "base/text.h"
#include "features/logs/outputs/writer.h"

#include <sys/stat.h>

#include <algorithm>

namespace neuwerk::logs {

namespace {

class FileWriter final : public Writer {
public:
	explicit FileWriter(OutputSettings settings) : settings_(std::move(settings)) {}

	Result<std::size_t> write(Records records, const std::stop_token &) override
	{
		auto count = append(records);
		if (count && *count == 0) {
			NW_TRY(rotate());
			return append(records);
		}
		return count;
	}

private:
	[[nodiscard]] std::unexpected<Error> failure(std::string_view operation) const
	{
		const int number = errno;
		Error error = system_error(operation, settings_.path, number);
		if (number == EROFS)
			error.what += "; use /var/log/neuwerk, or add ReadWritePaths= to neuwerkd.service";
		if (number == ELOOP)
			error.what += "; the file must not be a symbolic link";
		return std::unexpected(std::move(error));
	}

	// Returns 0 if the file has reached its size limit.
	[[nodiscard]] Result<std::size_t> append(Records records) const
	{
		const Fd file = open_file(settings_.path, FilePurpose::append);
		struct stat facts {};
		if (!file || fstat(file.get(), &facts) != 0)
			return failure("open");
		if (!S_ISREG(facts.st_mode))
			return fail(ErrorKind::invalid_argument, settings_.path + " is not a regular file");
		// A power loss can leave half a line, which must not spoil the next record.
		char last = 0;
		if (facts.st_size > 0 && pread(file.get(), &last, 1, facts.st_size - 1) == 1 &&
		    last != '\n' && ::write(file.get(), "\n", 1) != 1)
			return failure("write");
		const std::size_t limit_bytes = std::size_t{settings_.rotate_mib} << 20;
		std::string lines;
		for (const Record &record : records) {
			const std::size_t size = static_cast<std::size_t>(facts.st_size) + lines.size();
			if (limit_bytes != 0 && size != 0 && size + record.body.size() >= limit_bytes)
				break;
			lines.append(record.body) += '\n';
		}
		return lines.empty() ? Result<std::size_t>(0) : write_lines(file, lines);
	}

	// A full disk ends a write anywhere, so this removes the incomplete line.
	[[nodiscard]] Result<std::size_t> write_lines(const Fd &file, std::string_view lines) const
	{
		const ssize_t written = ::write(file.get(), lines.data(), lines.size());
		if (written < 0)
			return failure("write");
		lines = lines.substr(0, static_cast<std::size_t>(written));
		if (const auto torn_bytes = static_cast<off_t>(lines.size() - (lines.rfind('\n') + 1)))
			(void)!ftruncate(file.get(), lseek(file.get(), 0, SEEK_END) - torn_bytes);
		if (const auto count = std::ranges::count(lines, '\n'))
			return static_cast<std::size_t>(count);
		return std::unexpected(system_error("write", settings_.path, ENOSPC));
	}

	// Only the files before the first gap move, so a rotation that fails repeatedly deletes nothing more.
	[[nodiscard]] Result<> rotate() const
	{
		const auto name = [this](std::uint32_t age) {
			return age == 0 ? settings_.path : text(settings_.path, '.', age);
		};
		std::uint32_t age = 1;
		while (age < settings_.keep_count && file_exists(name(age)))
			age++;
		for (; age > 0; age--)
			if (!change_file(FileChange::rename, name(age - 1), name(age)))
				return failure("rotate");
		return {};
	}

	const OutputSettings settings_;
};

} // namespace

std::unique_ptr<Writer> file_writer(const OutputSettings &settings)
{
	return std::make_unique<FileWriter>(settings);
}

} // namespace neuwerk::logs

// A whole file as bytes without a copy of it in memory.
#pragma once

#include "base/fd.h"
#include "base/files.h"
#include "base/result.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace neuwerk {

class Mapping {
public:
	Mapping(int file, std::size_t bytes)
	    : bytes_(bytes), start_(mmap(nullptr, mapped_bytes(), PROT_READ, MAP_PRIVATE, file, 0))
	{
	}
	Mapping(Mapping &&other) noexcept
	    : bytes_(other.bytes_), start_(std::exchange(other.start_, MAP_FAILED))
	{
	}
	Mapping &operator=(Mapping &&) = delete;
	~Mapping()
	{
		if (is_valid())
			munmap(start_, mapped_bytes());
	}
	// The file must not be cut while this lives.
	[[nodiscard]] static Result<Mapping> of(const std::string &path)
	{
		const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
		struct stat found {};
		if (!file || fstat(file.get(), &found) != 0)
			return std::unexpected(system_error("open", path, errno));
		Mapping mapping(file.get(), static_cast<std::size_t>(found.st_size));
		if (!mapping.is_valid())
			return std::unexpected(system_error("map", path, errno));
		return mapping;
	}

	[[nodiscard]] bool is_valid() const
	{
		return start_ != MAP_FAILED;
	}
	[[nodiscard]] std::string_view view() const
	{
		return {static_cast<const char *>(start_), bytes_};
	}

private:
	[[nodiscard]] std::size_t mapped_bytes() const
	{
		return bytes_ == 0 ? 1 : bytes_; // an empty file is mapped, too, and never looked at
	}

	std::size_t bytes_;
	void *start_;
};

} // namespace neuwerk

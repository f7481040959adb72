// Remembers how far neuwerkd has read the backlog of events behind a socket. It survives a crash.
#pragma once

#include "base/fd.h"

#include <fcntl.h>

#include <cstdint>
#include <string>

namespace neuwerk::daemon {

// If the file cannot be written, the next process reads some events again.
class EventPosition {
public:
	[[nodiscard]] static std::string path_of(const std::string &socket)
	{
		return socket + ".position-1";
	}

	explicit EventPosition(const std::string &socket)
	    : file_(open(path_of(socket).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600))
	{
		if (pread(file_.get(), &value_, sizeof value_, 0) != sizeof value_)
			value_ = 0;
	}

	[[nodiscard]] std::uint64_t get() const // 0: none
	{
		return value_;
	}
	void set(std::uint64_t value)
	{
		value_ = value;
		(void)!pwrite(file_.get(), &value_, sizeof value_, 0);
	}

private:
	Fd file_;
	std::uint64_t value_ = 0;
};

} // namespace neuwerk::daemon

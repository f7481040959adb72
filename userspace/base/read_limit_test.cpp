// Tests that reading stops at the limit, for files and for devices without an end.
#include "base/fd.h"
#include "base/files.h"
#include "base/read_limit.h"
#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <fcntl.h>
#include <unistd.h>

using namespace neuwerk;

TEST_CASE("a file is read up to the limit, and a larger one is refused unread")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "file";
	REQUIRE(SystemFiles().write_synced(path, "12345"));
	const Fd file(open(path.c_str(), O_RDWR | O_CLOEXEC));
	CHECK_FALSE(read_to_end(file.get(), path, 4));
	CHECK(read_to_end(file.get(), path, 5).value_or("") == "12345");
	REQUIRE(ftruncate(file.get(), read_limit_bytes + 1) == 0);
	CHECK_FALSE(SystemFiles().read(path).has_value());
}

TEST_CASE("a device without an end is refused at the limit")
{
	const Fd zeros(open("/dev/zero", O_RDONLY | O_CLOEXEC));
	const auto content = read_to_end(zeros.get(), "/dev/zero", 100'000);
	REQUIRE_FALSE(content.has_value());
	CHECK(content.error().what == "read: /dev/zero: larger than 100000 bytes: is this the right file?");
}

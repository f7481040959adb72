// Tests the lifetime, the limit and the file format of login links.
#include "features/login/link_store.h"

#include "base/temporary_directory.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

#include <fstream>

namespace neuwerk::daemon {

TEST_CASE("a login link expires after ten minutes, and when the clock steps backwards")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const LinkStore links(files, directory / "run");
	const auto is_valid_at = [&](std::int64_t now_s) {
		return links.redeem(links.create({}, 5000).value(), now_s).has_value();
	};
	CHECK(is_valid_at(5599));
	CHECK_FALSE(is_valid_at(5600));
	CHECK_FALSE(is_valid_at(4000));
}

TEST_CASE("stored links count towards the limit until they are used or expire")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const LinkStore links(files, directory / "run");
	REQUIRE(links.create({}, 5000));
	for (std::size_t secret = 1; secret < link_limit_count; secret++)
		std::ofstream(directory /
			      text("run/login-links/", crypto::to_hex(crypto::sha256(text(secret))), ".json"))
			<< R"({"user":"auditor","role":"readonly","first_login":0,"created_s":5000})";
	CHECK_FALSE(links.create({}, 5000));
	CHECK(links.redeem("1", 5000).value().role == "readonly");
	CHECK(links.create({}, 5000));
	CHECK(links.create({}, 5600));
}

} // namespace neuwerk::daemon

// Tests which paths of the manual are served, and what the others get.
#include "api/http/manual_files.h"

#include "base/files.h"
#include "base/temporary_directory.h"

#include <doctest/doctest.h>

using namespace neuwerk;

TEST_CASE("the manual serves its own files and nothing beside them")
{
	const TemporaryDirectory scratch;
	const std::string directory = scratch / "manual";
	const auto get = [&](std::string_view path) { return api::manual_response(directory, path); };
	CHECK(get("/manual/").body.starts_with("The manual is not installed"));

	SystemFiles files;
	REQUIRE(make_directories(directory + "/start"));
	for (const char *name : {"/index.html", "/start/pair.html", "/start/key.pem", "/../secret.txt"})
		REQUIRE(files.write_synced(directory + name, name));
	CHECK(get("/manual/").body == "/index.html");
	CHECK(get("/manual/start/pair.html").body == "/start/pair.html");
	CHECK(get("/manual/start/pair.html").content_type == "text/html; charset=utf-8");
	CHECK(get("/manual").status == 308);
	for (const char *path :
	     {"/manual/../secret.txt", "/manual/start/../../secret.txt", "/manual/%2e%2e/secret.txt",
	      "/manual/start/key.pem", "/manual/start/", "/manual/gone.html"}) {
		CAPTURE(path);
		CHECK(get(path).status == 404);
		CHECK(get(path).body.starts_with("The manual has no such page"));
	}
	CHECK_FALSE(api::is_manual_path("/manuals"));
}

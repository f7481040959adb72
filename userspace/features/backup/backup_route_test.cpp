// Tests the headers of the backup route, and its parameter `consistency`.
#include "features/backup/backup_route.h"

#include "api/route_fixture.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

constexpr std::string_view path = "/api/v1/cluster/backup";

class SingleChunk final : public StreamSource {
public:
	std::string take() override
	{
		return std::exchange(chunk_, {});
	}
	bool ended() const override
	{
		return chunk_.empty();
	}
	void on_ready(std::function<void()>) override {}

private:
	std::string chunk_ = "archive";
};

Result<daemon::Download> take_without_leader(bool is_local)
{
	if (!is_local)
		return fail(ErrorKind::unavailable, "no leader");
	return daemon::Download{.content = std::make_shared<SingleChunk>(), .bytes = 7};
}

} // namespace

TEST_CASE("a backup names its size, and is taken without a majority only on request")
{
	RouteFixture bench(
		[](Routes &routes, Services &) { daemon::add_backup_route(routes, take_without_leader); });
	const Answer answer = bench.send(Method::post, std::string(path) + "?consistency=local");
	CHECK(answer.status == 200);
	CHECK(answer.content_type == "application/x-tar");
	CHECK(answer.header("x-neuwerk-archive-bytes") == "7");
	CHECK(bench.send(Method::post, path).status == 503);
	CHECK(bench.send(Method::post, std::string(path) + "?consistency=old").status == 400);
}

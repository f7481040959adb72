// Fuzzes the two directions of a proxied connection. The byte 0xff changes the direction.
//
// For HTTP/1: what the server gets does not depend on how the bytes are cut, the proxy forwards its own
// output unchanged, and no request passes as another protocol. For HTTP/2 and the relay: nothing crashes.
#include "proxy/protocols/first_bytes.h"
#include "proxy/protocols/test_bridge.h"

#include <cstdlib>

using namespace neuwerk;
using namespace neuwerk::proxy;

namespace {

constexpr std::size_t input_limit_bytes = 16 << 10; // below the limits, which depend on the cuts

void require(bool holds)
{
	if (!holds)
		std::abort();
}

void converse(test::World &world, Bridge &bridge, std::string_view bytes)
{
	for (Side from = client_side; !bytes.empty(); from = opposite(from)) {
		const std::string_view turn = bytes.substr(0, bytes.find('\xff'));
		bytes.remove_prefix(std::min(turn.size() + 1, bytes.size()));
		world.feed(bridge, from, turn);
	}
	if (!world.is_over)
		bridge.receive_end(server_side, End::clean);
	if (!world.is_over)
		bridge.advance();
}

test::World after_request(std::string_view bytes, std::size_t piece_bytes)
{
	test::World world;
	world.feed(*make_http1_bridge(world, world, false), client_side, bytes, piece_bytes);
	return world;
}

void check_request(std::string_view bytes)
{
	const test::World whole = after_request(bytes, SIZE_MAX),
			  cut = after_request(bytes, 1 + bytes.size() % 7);
	const std::string &forwarded = whole.to[server_side].bytes;
	require(forwarded == cut.to[server_side].bytes && whole.admitted == cut.admitted);
	require(whole.admitted.empty() == forwarded.empty());
	const test::World again = after_request(forwarded, SIZE_MAX);
	require(again.to[server_side].bytes == forwarded && again.admitted == whole.admitted &&
		!again.is_over);
	FirstBytes first;
	first.add(bytes);
	require(forwarded.empty() || first.protocol() == inspection::Protocol::http);
	if (first.protocol()) {
		test::World world;
		converse(world, *make_relay(world, world, first), bytes);
	}
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	const std::string_view bytes(reinterpret_cast<const char *>(data),
				     std::min(count, input_limit_bytes));
	check_request(bytes);
	test::World http1, http2;
	http1.answers = http2.answers = count % 2 == 1;
	converse(http1, *make_http1_bridge(http1, http1, http1.answers), bytes);
	if (bytes.starts_with("PRI"))
		converse(http2, *make_http2_bridge(http2, http2), bytes);
	return 0;
}

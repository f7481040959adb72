// Tests that only a complete request of a known type is decoded.
#include "base/helper/wire.h"

#include <doctest/doctest.h>
#include <fcntl.h>

using namespace neuwerk;
using namespace neuwerk::helper;

TEST_CASE("a request is decoded only with exactly its bytes")
{
	const std::vector<Endpoint> listeners{{ipv4(0x0a000001), 53}, {Address(Address::Bytes{0xfd}), 5353}};
	const std::string bytes = encode_request(KeepDnsRedirect{listeners}).bytes;
	const Request decoded = decode_request(bytes, {}).value_or(Request());
	CHECK(std::get<KeepDnsRedirect>(decoded).listeners == listeners);
	for (std::size_t length = 0; length < bytes.size(); length++)
		CHECK_FALSE(decode_request(bytes.substr(0, length), {}));
	CHECK_FALSE(decode_request(bytes + '\0', {}));
}

TEST_CASE("an unknown type, a wrong flag and an excessive count are refused")
{
	CHECK_FALSE(decode_request(std::string(1, std::variant_size_v<Request>), {}));
	std::string flag = encode_request(RoutePublicSource{true}).bytes;
	CHECK(decode_request(flag, {}));
	flag.back() = 2;
	CHECK_FALSE(decode_request(flag, {}));
	CHECK_FALSE(decode_request(encode_request(KeepDnsRedirect{}).bytes.replace(1, 4, 4, '\xff'), {}));
}

TEST_CASE("a request is decoded only with exactly its descriptors")
{
	const auto any_file = [] { return Fd(open("/dev/null", O_RDONLY | O_CLOEXEC)); };
	const std::string bytes = encode_request(WatchFirewall{any_file()}).bytes;
	for (const std::size_t count : {0, 1, 2}) {
		std::vector<Fd> descriptors(count);
		std::ranges::generate(descriptors, any_file);
		CHECK(decode_request(bytes, descriptors).has_value() == (count == 1));
	}
}

// Tests the parsing of SRV responses byte by byte.
#include "base/resolver/resolver.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::resolver;

namespace {

std::string bytes_of_hex(std::string_view hex)
{
	std::string digits, bytes;
	for (const char c : hex)
		if (c != ' ')
			digits += c;
	for (std::size_t i = 0; i + 1 < digits.size(); i += 2)
		bytes += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
	return bytes;
}

// _j._tcp.x, one question; then the answers.
std::string message_with(std::string_view count, std::string_view answers)
{
	return bytes_of_hex(
		text("1234 8180 0001 ", count, " 0000 0000", "025f6a 045f746370 0178 00 0021 0001", answers));
}

// Answers: 10 5 9601 a.x, and 20 0 9602 b.x with the name of the question compressed away.
constexpr std::string_view first_answer = "c00c 0021 0001 0000003c 000b 000a 0005 2581 0161 0178 00";
constexpr std::string_view second_answer = "c00c 0021 0001 0000003c 000a 0014 0000 2582 0162 c014";

} // namespace

TEST_CASE("an SRV answer is parsed: ports, priorities, compressed names and aliases")
{
	const auto targets = read_service_answer(message_with("0002", text(first_answer, second_answer)));
	REQUIRE(targets);
	REQUIRE(targets->size() == 2);
	CHECK((*targets)[0].host == "a.x");
	CHECK((*targets)[0].port == 9601);
	CHECK((*targets)[0].priority == 10);
	CHECK((*targets)[0].weight == 5);
	CHECK((*targets)[1].host == "b.x");
	CHECK((*targets)[1].port == 9602);
	const auto aliased = read_service_answer(
		message_with("0002", text("c00c 0005 0001 0000003c 0002 c014", first_answer)));
	REQUIRE(aliased);
	CHECK(aliased->size() == 1);
}

TEST_CASE("an answer without servers, cut short or with a looping name is refused")
{
	CHECK(read_service_answer(message_with("0000", "")).error().kind == ErrorKind::not_found);
	// Target ".": the service is decidedly not there.
	CHECK(read_service_answer(message_with("0001", "c00c 0021 0001 0000003c 0007 000a 0005 2581 00"))
		      .error()
		      .kind == ErrorKind::not_found);
	const std::string whole = message_with("0002", text(first_answer, second_answer));
	for (std::size_t count = 0; count < whole.size(); count++) {
		CAPTURE(count);
		CHECK_FALSE(read_service_answer(whole.substr(0, count)));
	}
	// Its pointer points at itself, byte 0x2d of the message.
	CHECK_FALSE(read_service_answer(
		message_with("0001", "c00c 0021 0001 0000003c 0008 000a 0005 2581 c02d")));
}

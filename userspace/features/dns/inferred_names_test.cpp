// Tests which name a connection gets, also after the memory of older names is reused.
#include "features/dns/inferred_names.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

Instant at_ns(std::uint64_t time_ns)
{
	return Instant(std::chrono::nanoseconds(time_ns));
}

} // namespace

TEST_CASE("each client keeps its own last name for a shared address")
{
	AnsweredNames names;
	const Address server = ipv4(100);
	names.put(ipv4(1), server, "first.example", {});
	names.put(ipv4(2), server, "other.example", {});
	names.put(ipv4(1), server, "last.example", {});
	CHECK(names.find(ipv4(1), server) == "last.example");
	CHECK(names.find(ipv4(2), server) == "other.example");
	CHECK(names.find(ipv4(3), server).empty());
}

TEST_CASE("the newest answers stay, and an evicted one never gets another's name")
{
	constexpr std::uint32_t limit = AnsweredNames::answer_limit_count;
	AnsweredNames names;
	for (std::uint32_t i = 0; i < 2 * limit; i++)
		names.put(ipv4(1), ipv4(i), std::to_string(i), {});
	for (std::uint32_t i = 0; i < 2 * limit; i++)
		REQUIRE(names.find(ipv4(1), ipv4(i)) == (i < limit ? "" : std::to_string(i)));
}

TEST_CASE("a repeated answer keeps the time of the first, also when that one is evicted")
{
	AnsweredNames names;
	for (std::uint32_t i = 1; i < 2 * AnsweredNames::answer_limit_count; i++) {
		names.put(ipv4(1), ipv4(100), "kept.example", at_ns(i));
		names.put(ipv4(2), ipv4(i), "other.example", at_ns(i));
	}
	CHECK(names.find(ipv4(1), ipv4(100), at_ns(1)) == "kept.example");
}

TEST_CASE("a connection gets the last lookup before it, and its end gets the same")
{
	InferredNames names;
	const model::Packet packet{ipv4(1), ipv4(100), 6, 40000, 22};
	names.add_answer(packet.source, false, packet.destination, "a.example", at_ns(10));
	names.add_answer(packet.source, false, packet.destination, "b.example", at_ns(20));
	const auto name_at = [&](std::uint8_t kind, std::uint64_t time_ns) {
		return names.name_for({.kind = kind, .packet = packet, .time_ns = time_ns}).text;
	};
	CHECK(name_at(NW_EVENT_denied, 9).empty());
	CHECK(name_at(NW_EVENT_denied, 21) == "b.example");
	CHECK(name_at(NW_EVENT_flow_started, 19) == "a.example");
	CHECK(names.name_for(telemetry::listed_flow(packet, 0)).text == "a.example");
	CHECK(name_at(NW_EVENT_flow_started, 30) == "b.example");
	CHECK(name_at(NW_EVENT_flow_ended, 40) == "b.example");
}

} // namespace neuwerk::daemon

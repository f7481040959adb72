// Tests the framing of IPFIX messages. A live test reads their content with nfdump and tshark.
#include "features/logs/outputs/ipfix.h"

#include "features/logs/outputs/test_collector.h"

using namespace neuwerk;
using namespace neuwerk::logs;

namespace {

std::size_t word_at(const std::string &bytes, std::size_t offset)
{
	return static_cast<unsigned char>(bytes.at(offset)) * 256U +
	       static_cast<unsigned char>(bytes.at(offset + 1));
}

} // namespace

TEST_CASE("the sequence counts only data records, and templates repeat after their interval or an error")
{
	TestCollector collector(SOCK_DGRAM);
	ManualClock clock;
	const auto writer = ipfix_writer(collector.settings, clock);
	std::vector records(100, ipfix_flow({}));
	records[3] = ipfix_nat({}, NatEvent::session_create, 0);
	std::size_t sequence = 0;
	const auto sends_templates = [&] {
		const std::size_t count = writer->write(records, {}).value();
		const std::string message = receive_some(collector.socket);
		CHECK(count > 10);
		CHECK(message.size() <= 1232);
		CHECK(word_at(message, 2) == message.size());
		CHECK(word_at(message, 10) == sequence);
		sequence += count;
		return word_at(message, 16) == 2;
	};
	CHECK(sends_templates());
	clock.advance(std::chrono::seconds(29));
	CHECK_FALSE(sends_templates());
	clock.advance(std::chrono::seconds(1));
	CHECK(sends_templates());
	collector.socket.reset();
	CHECK(eventually([&] {
		return !writer->write(records, {}).transform([&](std::size_t count) { sequence += count; });
	}));
	collector = TestCollector(SOCK_DGRAM, collector.settings.address.port);
	CHECK(sends_templates());
}

// Fuzzes the DNS proxy with bytes from clients and upstreams in any order. Every query must get one
// well-formed reply, every returned address must have a grant, and no state may leak.
//
// An input is a sequence of steps. Each has an action byte, a length byte and that many bytes.
#include "features/dns/proxy/answer.h"
#include "features/dns/proxy/test_world.h"

#include <cstdlib>

using namespace neuwerk;
using namespace neuwerk::names;
using namespace neuwerk::names::test;

namespace {

void require(bool holds)
{
	if (!holds)
		std::abort();
}

void check_reply(World &world)
{
	const std::string &reply = world.replies.back();
	require(reply.size() >= header_bytes && number_at(reply, 2) & flag::response);
	if (question_of(reply).empty() || number_at(reply, 2) & flag::truncated)
		return require(number_at(reply, 6) == 0);
	for (const Address &address : read_answer(reply, {}).value_or(Answer()).addresses)
		require(!address.is_loopback() && !world.grants.list(address).empty());
}

// Whether a reply is owed.
bool step(World &world, std::uint8_t choice, const std::string &bytes)
{
	const World::Sent sent =
		world.sent.empty() ? World::Sent() : world.sent[choice / 8U % world.sent.size()];
	switch (choice % 8) {
	case 0:
		return world.proxy->receive(Client{.endpoint = {app, 1}, .is_stream = choice > 127}, bytes);
	case 1:
		world.ask(query(choice & 8 ? "a.example" : "b.example", choice & 16 ? https : type::a));
		return true;
	case 2:
		world.proxy->receive(sent.channel, bytes);
		break;
	case 3: // flags, counts and records under the right id and question
	case 4:
		if (bytes.size() >= 10 && !sent.message.empty())
			world.proxy->receive(sent.channel,
					     text(sent.message.substr(0, 2), bytes.substr(0, 10),
						  question_of(sent.message), bytes.substr(10)));
		break;
	case 5:
		world.proxy->on_broken(sent.channel);
		break;
	case 6:
		world.wait(choice / 8 * (choice & 8 ? 20ms : 2s));
		break;
	default:
		(void)world.grants.take_updates();
		world.grants.sweep({});
	}
	return false;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	if (count == 0)
		return 0;
	World world({.client_queries_per_second = 0, .strips_ech = (data[0] & 4) != 0}, 1U + data[0] % 3U,
		    false);
	world.on_reply = [&] { check_reply(world); };
	std::size_t owed = 0;
	for (std::size_t at = 1; at + 2 <= count; at += 2U + data[at + 1])
		owed += step(world, data[at],
			     std::string(data + at + 2, data + std::min(count, at + 2 + data[at + 1])));
	world.wait(10s);
	require(world.replies.size() == owed && world.proxy->is_idle() &&
		world.proxy->deadline() == Instant::max());
	require(world.channels.size() <= world.settings.upstreams.size());
	return 0;
}

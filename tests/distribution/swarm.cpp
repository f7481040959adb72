// Runs many data planes in one process, each with a connection of its own: they check bundles, and enforce
// nothing.
//
//   nw_swarm COUNT VERSION CERTIFICATE KEY CA ADDRESS…      until it is killed; prints each new error once
#include "base/text.h"
#include "cluster/distribution/stream/stream.h"
#include "memory_disk.h"

#include <unistd.h>

#include <iostream>

using namespace neuwerk;
using namespace neuwerk::distribution;
using namespace std::chrono_literals;

namespace {

struct Member {
	MemoryDisk disk;
	std::unique_ptr<StreamClient> uplink;
	std::optional<Subscriber> subscriber;
};

} // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): wrong words end it
int main(int count, char **given)
{
	const std::vector<std::string> words(given + 1, given + count);
	const TlsPaths tls{words.at(2), words.at(3), words.at(4)};
	const SystemClock clock;
	EventLoop loop;
	std::vector<Member> members(std::stoul(words[0]));
	for (Member &member : members) {
		v1::NodeFacts node;
		node.set_node_id(text("swarm-", getpid(), '-', &member - members.data()));
		node.set_version(words[1]);
		node.set_heartbeat_ms(10'000);
		member.uplink = StreamClient::make(tls, loop);
		member.uplink->deliver_to(member.subscriber.emplace(Subscriber::Dependencies{
			.node = node,
			.dial = {.parents = [&] { return std::vector(words.begin() + 5, words.end()); }},
			.keeper = {{member.disk, "/cache"}, ""},
			.uplink = *member.uplink,
			.clock = clock,
			.now_ms = [] { return in_ms(std::chrono::system_clock::now().time_since_epoch()); },
			.enforce = [](const auto &, const auto &) { return Result<>(); },
			.vitals = [] { return Vitals(); }}));
	}
	std::set<std::string> errors{""};
	std::size_t turn = 0;
	loop.every(20ms, [&] { // a dial takes milliseconds: answers are read between some of them
		const Instant end = clock.now() + 200ms;
		for (std::size_t left = members.size(); left > 0 && clock.now() < end; left--) {
			Member &member = members[turn++ % members.size()];
			member.subscriber->tick();
			member.disk.files.clear(); // no node restarts
			if (const std::string &error = member.subscriber->status().last_error;
			    errors.insert(error).second)
				std::cerr << error << '\n';
		}
	});
	loop.run();
}

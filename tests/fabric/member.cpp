// Runs a fabric member that reads one command per line from standard input, and leaves at its end.
//
// nw_fabric_member KEY_FILE SHARED_KEY udp|tcp ENDPOINT [SEED…]
//
//   emit TOPIC SUBJECT · put KEY VALUE · get KEY · status
#include "cluster/fabric/keys.h"
#include "cluster/fabric/sockets/sockets.h"

#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <iostream>
#include <sstream>

using namespace neuwerk;
using namespace neuwerk::fabric;
using namespace std::chrono_literals;

namespace {

void say(const std::string &line)
{
	std::cout << line << '\n' << std::flush;
}

struct Teller final : Listener {
	void on_notice(const Notice &notice) override
	{
		constexpr std::array names{"up", "down", "renamed", "rejoined", "refused", "duplicate"};
		say(text(names.at(static_cast<std::size_t>(notice.kind)), ' ', notice.node, ' ',
			 notice.reason));
	}
	void on_event(const Event &event) override
	{
		say(text("event ", event.subject));
	}
	[[nodiscard]] bool may_emit(std::string_view, std::string_view) const override
	{
		return true;
	}
};

Result<std::string> obey(Fabric &fabric, const std::string &line)
{
	std::string verb, first, second;
	std::istringstream(line) >> verb >> first >> second;
	const auto done = [] { return std::string("done"); };
	if (verb == "emit")
		return fabric.emit({first, second}).transform(done);
	if (verb == "put")
		return fabric.put("cache", first, second, 1h).transform(done);
	if (verb == "get")
		return fabric.get("cache", first);
	const Status status = fabric.status();
	return text("up=", status.up_count,
		    " suspect=", std::ranges::count(fabric.members(), MemberState::suspect, &Member::state),
		    " caught_up=", int{status.is_caught_up}, " replayed=", status.counters.replayed,
		    " foreign=", status.counters.foreign);
}

template <typename T>
T or_throw(Result<T> result)
{
	if (!result)
		throw std::runtime_error(result.error().what);
	return std::move(*result);
}

} // namespace

int main(int count, char **arguments)
try {
	const std::vector<std::string> words(arguments + 1, arguments + count);
	SystemFiles files;
	Settings settings{.fabric = "test",
			  .shared_keys = {or_throw(parse_shared_key(words.at(1)))},
			  .node_key = or_throw(start_node_key(files, words.at(0))),
			  .endpoint = or_throw(parse_endpoint(words.at(3))),
			  .uses_datagrams = words.at(2) == "udp",
			  .maps = {{.name = "cache"}}};
	for (std::size_t index = 4; index < words.size(); index++)
		settings.seeds.push_back(or_throw(parse_endpoint(words[index])));
	Teller teller;
	const auto service = or_throw(Service::start(settings, {settings.endpoint}, teller));
	std::cin.tie(nullptr); // only the service's thread prints
	for (std::string line; std::getline(std::cin, line);)
		service->call([&](Fabric &fabric) {
			const auto answer = obey(fabric, line);
			say(text("answer ", answer ? *answer : answer.error().what));
		});
} catch (const std::exception &error) {
	std::cerr << "nw_fabric_member: " << error.what() << '\n';
	return 1;
}

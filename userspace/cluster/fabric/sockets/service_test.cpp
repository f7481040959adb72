// Tests members on the loopback interface: datagrams and streams, unknown peers, and leaving.
#include "cluster/fabric/sockets/sockets.h"

#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

#include <netinet/in.h>
#include <unistd.h>

#include <condition_variable>
#include <set>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

namespace {

class Running final : Listener {
public:
	explicit Running(const std::vector<Endpoint> &seeds = {}, bool uses_datagrams = true)
	{
		const auto key = crypto::generate_signing_key();
		settings = {.fabric = "test",
			    .shared_keys = {std::string(32, 'k')},
			    .node_key = {key.public_key, key.private_pkcs8, 1},
			    .endpoint = {ipv4_loopback},
			    .seeds = seeds,
			    .uses_datagrams = uses_datagrams};
		service = start(settings.endpoint).value();
		settings.endpoint =
			service->call([](Fabric &fabric) { return fabric.members()[0].endpoint; });
	}

	Result<std::unique_ptr<Service>> start(const Endpoint &bind)
	{
		return Service::start(settings, {bind}, *this);
	}

	bool hears(const std::string &word)
	{
		std::unique_lock lock(mutex_);
		return changed_.wait_for(lock, 1min, [&] { return heard_.contains(word); });
	}

private:
	void hear(const std::string &word)
	{
		const std::lock_guard lock(mutex_);
		heard_.insert(word);
		changed_.notify_all();
	}
	void on_notice(const Notice &notice) override
	{
		hear(notice.kind == Notice::Kind::up     ? "up"
		     : notice.kind == Notice::Kind::down ? "down"
							 : "other");
	}
	void on_event(const Event &event) override
	{
		hear(event.subject);
	}
	[[nodiscard]] bool may_emit(std::string_view, std::string_view) const override
	{
		return true;
	}

	std::mutex mutex_;
	std::condition_variable changed_;
	std::set<std::string> heard_;

public:
	Settings settings;
	std::unique_ptr<Service> service; // last, because it uses the other members until it is destroyed
};

} // namespace

TEST_CASE("two members connect, exchange an event and leave, with and without UDP")
{
	for (const bool uses_datagrams : {true, false}) {
		CAPTURE(uses_datagrams);
		Running seed({}, uses_datagrams), joiner({seed.settings.endpoint}, uses_datagrams);
		REQUIRE(seed.hears("up"));
		REQUIRE(joiner.hears("up"));
		REQUIRE(joiner.service->call([](Fabric &fabric) {
			return fabric.emit({"token.revoked", "last words"});
		}));
		joiner.service.reset();
		CHECK(seed.hears("last words"));
		CHECK(seed.hears("down"));
	}
}

TEST_CASE("a port that is taken is named")
{
	Running first;
	const auto second = first.start(first.settings.endpoint);
	REQUIRE(!second);
	CHECK(second.error().what.starts_with("fabric test: listen: 127.0.0.1:"));
	CHECK(second.error().what.ends_with("Address already in use"));
}

TEST_CASE("idle connections from unknown peers do not lock out a member")
{
	Running seed;
	const sockaddr_in door{AF_INET, htons(seed.settings.endpoint.port), {htonl(INADDR_LOOPBACK)}};
	std::vector<int> unknown_peers(200);
	for (int &fd : unknown_peers) {
		fd = socket(AF_INET, SOCK_STREAM, 0);
		REQUIRE(connect(fd, reinterpret_cast<const sockaddr *>(&door), sizeof door) == 0);
	}
	Running joiner({seed.settings.endpoint});
	CHECK(joiner.hears("up"));
	char byte = 0;
	CHECK(recv(unknown_peers[0], &byte, 1, MSG_DONTWAIT) == 0); // it was displaced
	for (const int fd : unknown_peers)
		close(fd);
}

} // namespace neuwerk::fabric

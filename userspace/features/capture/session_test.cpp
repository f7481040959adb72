// Runs captures over two real rings and an injected time.
#include "features/capture/session.h"

#include "base/temporary_directory.h"
#include "dataplane/tap/poller_ring.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using capture::Session;
using dataplane::PollerRing;

namespace {

struct Rig {
	static constexpr std::uint64_t start_ns = 100;
	std::array<TemporaryDirectory, 2> directories;
	std::vector<std::unique_ptr<PollerRing>> writers;
	capture::Request request{.settings = {.snap_bytes = NW_CAPTURE_FRAME_BYTES}, .interfaces = {"lan"}};
	std::optional<Session> session;

	void start()
	{
		Session::Rings rings;
		for (const TemporaryDirectory &directory : directories) {
			writers.push_back(
				PollerRing::open(directory.path(), PollerRing::Role::writer).value());
			rings.push_back(PollerRing::open(directory.path(), PollerRing::Role::reader).value());
		}
		session.emplace(request, capture::Recorder::Origin{"1", "node", start_ns, 0},
				std::move(rings), [](const nw_capture_record &) { return "group/a\nrule"; });
	}
	void send(std::size_t ring, std::uint64_t time_ns, const std::string &frame)
	{
		__u64 &lost = writers[ring]->control().lost_packets;
		const nw_capture_record record{.time_ns = time_ns,
					       .lost_packets = lost,
					       .copied_bytes = static_cast<__u32>(frame.size()),
					       .views = NW_VIEW_SENT};
		lost += !writers[ring]->write(
			record, {reinterpret_cast<const std::uint8_t *>(frame.data()), frame.size()});
	}
	std::string file()
	{
		std::string all;
		while (all.size() < summary().file_bytes)
			all += session->read(all.size(), start_ns).value();
		return all;
	}
	[[nodiscard]] const capture::Summary &summary() const
	{
		return session->recorder().summary();
	}
};

} // namespace

TEST_CASE_FIXTURE(Rig, "packets of both rings are merged by time, and a rule's name stays one line")
{
	start();
	send(1, 99, "stale");
	send(0, 102, "second");
	send(1, 101, "first");
	send(0, 104, "fourth");
	session->advance(102);
	send(1, 103, "third");
	session->stop("stopped", 105);
	const std::string all = file();
	CHECK(summary().packets == 4);
	CHECK(std::ranges::is_sorted(std::array{all.find("first"), all.find("second"), all.find("third"),
						all.find("fourth"), all.size()}));
	CHECK(all.contains("rule=group/a\\nrule"));
}

TEST_CASE_FIXTURE(Rig, "a slow client costs bounded memory, and every packet is written or counted as lost")
{
	start();
	for (int i = 0; i < 500; i++) {
		send(0, start_ns, std::string(60'001, 'x'));
		session->advance(start_ns);
	}
	CHECK(session->recorder().unread_bytes() < Session::unread_limit_bytes + 61'000);
	session->stop("stopped", start_ns);
	CHECK(summary().lost_packets > 0);
	CHECK(summary().packets + summary().lost_packets == 500);
}

TEST_CASE_FIXTURE(Rig, "limits are exact, and packets after the last one are no losses")
{
	SUBCASE("count")
	{
		request.packet_count = 3;
	}
	SUBCASE("size")
	{
		request.file_bytes = 240'000;
	}
	start();
	for (int i = 0; i < 100; i++)
		send(0, start_ns, std::string(60'000, 'x'));
	session->advance(start_ns);
	CHECK(summary().packets == 3);
	CHECK(summary().lost_packets == 0);
	CHECK(file().size() <= request.file_bytes);
	CHECK(writers[0]->control().until_ns == 0);
}

TEST_CASE_FIXTURE(Rig, "a capture ends at its duration, without its client, and after a lapse of its lease")
{
	std::string reason = "client_timeout";
	std::uint64_t step_ns = Session::second_ns;
	SUBCASE("client") {}
	SUBCASE("duration")
	{
		request.duration_s = 2;
		reason = "duration";
	}
	SUBCASE("lease")
	{
		step_ns = Session::lease_ns;
		reason = "stalled";
	}
	start();
	CHECK(writers[0]->control().until_ns <= start_ns + Session::lease_ns);
	for (std::uint64_t time_ns = 0; time_ns <= Session::client_timeout_ns; time_ns += step_ns)
		session->advance(start_ns + time_ns);
	CHECK(summary().reason == reason);
}

TEST_CASE_FIXTURE(Rig, "a repeated read gets the same bytes, and any other offset is refused")
{
	start();
	const std::string header = session->read(0, start_ns).value();
	send(0, start_ns, "packet");
	session->advance(start_ns);
	CHECK(session->read(0, start_ns).value() == header);
	CHECK(!session->read(1, start_ns));
	CHECK(session->read(header.size(), start_ns).value().contains("packet"));
	CHECK(!session->read(0, start_ns));
}

// Tests the transport's parts that need no socket: chunks, backlog, timers, hello, codec and staged
// snapshots.
#include "cluster/raft/transport/backlog.h"

#include "base/files.h"
#include "base/temporary_directory.h"
#include "cluster/raft/transport/codec.h"
#include "cluster/raft/transport/connection_timer.h"
#include "cluster/raft/transport/hello.h"
#include "cluster/raft/transport/snapshot_staging.h"
#include "cluster/raft/transport/chunks.h"
#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace std::chrono_literals;

namespace {

// Splits `bytes` into chunks of `piece_bytes`, and returns the Assembler's result.
std::string through(Assembler &assembler, std::uint64_t number, std::string bytes, std::size_t piece_bytes)
{
	Cutter cutter(number, std::move(bytes));
	while (!cutter.is_done()) {
		const auto added = assembler.add(cutter.next(piece_bytes));
		if (!added)
			return added.error().what;
		if (added->has_value())
			return cutter.is_done() ? **added : "too early";
	}
	return "not whole";
}

Piece sealed(Piece piece)
{
	piece.crc32c = piece.expected_crc32c();
	return piece;
}

struct Directory : TemporaryDirectory {
	[[nodiscard]] std::size_t files() const
	{
		std::size_t count = 0;
		for ([[maybe_unused]] const auto &_ : std::filesystem::directory_iterator(path()))
			count++;
		return count;
	}
};

SnapshotStaging::Options options_of(const Directory &directory, std::uint64_t free_bytes = 1 << 20)
{
	return {directory.path(), 1000, 100, 60s,
		[free_bytes](const std::string &) { return std::optional(free_bytes); }};
}

} // namespace

TEST_CASE("a message is reassembled unchanged for any chunk size")
{
	for (const std::size_t piece_bytes : {1, 7, 100, 1000}) {
		CAPTURE(piece_bytes);
		Assembler assembler(1000);
		const std::string bytes = crypto::random_bytes(100);
		CHECK(through(assembler, 1, bytes, piece_bytes) == bytes);
		CHECK(through(assembler, 2, "x", piece_bytes) == "x");
	}
}

TEST_CASE("a chunk out of sequence ends the stream")
{
	const struct {
		const char *what;
		Piece piece;
		ErrorKind kind;
	} lies[] = {
		{"another message", sealed({2, 10, 4, "abc", 0}), ErrorKind::invalid_argument},
		{"a gap", sealed({1, 10, 5, "abc", 0}), ErrorKind::invalid_argument},
		{"the same again", sealed({1, 10, 0, "abcd", 0}), ErrorKind::invalid_argument},
		{"another length", sealed({1, 11, 4, "abc", 0}), ErrorKind::invalid_argument},
		{"nothing", sealed({1, 10, 4, "", 0}), ErrorKind::invalid_argument},
		{"more than the message has", sealed({1, 10, 4, "abcdefg", 0}), ErrorKind::invalid_argument},
		{"a wrong CRC", {1, 10, 4, "abc", 1}, ErrorKind::corrupt},
	};
	for (const auto &lie : lies) {
		CAPTURE(lie.what);
		Assembler assembler(10);
		REQUIRE(assembler.add(sealed({1, 10, 0, "abcd", 0})));
		const auto added = assembler.add(lie.piece);
		REQUIRE(!added);
		CHECK(added.error().kind == lie.kind);
	}
}

TEST_CASE("a message beyond the limit is refused at its first chunk")
{
	Assembler assembler(10);
	CHECK(!assembler.add(sealed({1, 11, 0, "a", 0})));
	CHECK(!Assembler(10).add(sealed({1, 0, 0, "", 0})));
}

TEST_CASE("a full backlog gives up its oldest appends, then the oldest of the rest, never the newest")
{
	Backlog backlog(3 * (10 + Backlog::overhead_bytes));
	CHECK(backlog.push("heartbeat1", false) == 0);
	CHECK(backlog.push("append---1", true) == 0);
	CHECK(backlog.push("append---2", true) == 0);
	CHECK(backlog.push("append---3", true) == 1);
	CHECK(backlog.push("heartbeat2", false) == 1);
	CHECK(backlog.push("heartbeat3", false) == 1);
	CHECK(backlog.push("heartbeat4", false) == 1);
	CHECK(backlog.pop() == "heartbeat2");
	CHECK(backlog.pop() == "heartbeat3");
	CHECK(backlog.push(std::string(1000, 'x'), true) == 1);
	CHECK(backlog.bytes() == 1000 + Backlog::overhead_bytes);
	CHECK(backlog.pop() == std::string(1000, 'x'));
	CHECK(!backlog.pop());
	CHECK(backlog.bytes() == 0);
}

TEST_CASE("a backlog keeps the order of appends and others")
{
	Backlog backlog(10000);
	for (int i = 0; i < 20; i++)
		CHECK(backlog.push(std::to_string(i), i % 3 == 0) == 0);
	for (int i = 0; i < 20; i++)
		CHECK(backlog.pop() == std::to_string(i));
	CHECK(backlog.push("a", true) == 0);
	CHECK(backlog.push("b", false) == 0);
	CHECK(backlog.clear() == 2);
	CHECK(backlog.empty());
}

TEST_CASE("a peer is pinged four times in an election timeout and given up after one without a frame")
{
	ManualClock clock;
	ConnectionTimer timer(400ms);
	REQUIRE(timer.due(clock.now()) == ConnectionTimer::Action::dial);
	timer.dialled(clock.now());
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::none);
	timer.came_up(clock.now());
	int pings = 0;
	for (int i = 0; i < 400; i++) {
		if (timer.due(clock.now()) == ConnectionTimer::Action::ping) {
			pings++;
			timer.pinged(clock.now());
		}
		clock.advance(1ms);
		if (i == 0)
			timer.heard(clock.now());
	}
	CHECK(pings == 3); // the fourth is due when the peer is given up
	CHECK(timer.due(clock.now()) != ConnectionTimer::Action::give_up);
	clock.advance(1ms);
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::give_up);
}

TEST_CASE("the dial backoff grows to one second and resets after a stream that came up")
{
	ManualClock clock;
	ConnectionTimer timer(400ms);
	const auto pause = [&] {
		timer.dialled(clock.now());
		timer.broken(clock.now());
		Duration waited{};
		while (timer.due(clock.now()) != ConnectionTimer::Action::dial) {
			clock.advance(1ms);
			waited += 1ms;
		}
		return waited;
	};
	for (const Duration expected : {25ms, 50ms, 100ms, 200ms, 400ms, 800ms, 1000ms, 1000ms})
		CHECK(pause() == expected);
	timer.dialled(clock.now());
	timer.came_up(clock.now());
	timer.broken(clock.now());
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::none);
	clock.advance(25ms);
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::dial);
}

TEST_CASE("an unanswered dial times out, and contact from the peer ends the backoff")
{
	ManualClock clock;
	ConnectionTimer timer(400ms);
	timer.dialled(clock.now());
	clock.advance(ConnectionTimer::shortest_dial - 1ms);
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::none);
	clock.advance(1ms);
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::give_up);
	timer.broken(clock.now());
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::none);
	timer.hurry(clock.now());
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::dial);
}

TEST_CASE("queued messages go stale after an election timeout offline, but not in a change of streams")
{
	ManualClock clock;
	ConnectionTimer timer(400ms);
	timer.dialled(clock.now());
	timer.broken(clock.now());
	clock.advance(399ms);
	CHECK(!timer.is_long_down(clock.now()));
	clock.advance(1ms);
	CHECK(timer.is_long_down(clock.now()));
	timer.dialled(clock.now());
	timer.came_up(clock.now());
	CHECK(!timer.is_long_down(clock.now()));
	clock.advance(10s);
	timer.ended(clock.now());
	CHECK(timer.due(clock.now()) == ConnectionTimer::Action::dial);
	timer.dialled(clock.now());
	CHECK(!timer.is_long_down(clock.now()));
}

TEST_CASE("an incompatible hello names the difference, and feature levels may differ")
{
	const Hello ours{1, 11, "11111111-1111-4111-8111-111111111111", 7, 8, 3};
	const Hello theirs{1, 10, ours.cluster_id, 8, 7, 99};
	CHECK(check_hello(theirs, ours, 8));
	const auto refusal = [&](auto change) {
		Hello changed = theirs;
		change(changed);
		const auto checked = check_hello(changed, ours, 8);
		return checked ? std::string("taken") : checked.error().what;
	};
	CHECK(refusal([](Hello &h) { h.protocol_version = 3; }) ==
	      "hello: protocol version differs: 3 from the peer, 1 here");
	CHECK(refusal([](Hello &h) { h.protocol_version = 2; }) == "taken");
	CHECK(refusal([](Hello &h) { h.feature_level = 9; }) ==
	      "hello: a member with feature level 9 is too old: upgrade all nodes to "
	      "0.1.0+20270104193011.ga7187f3e first");
	CHECK(refusal([](Hello &h) { h.cluster_id = "x"; }) ==
	      "hello: cluster id differs: x from the peer, 11111111-1111-4111-8111-111111111111 here");
	CHECK(refusal([](Hello &h) { h.from = 9; }) ==
	      "hello: raft id differs: the peer says 9, its certificate names 8");
	CHECK(refusal([](Hello &h) { h.to = 9; }) ==
	      "hello: raft id of the receiver differs: 9 from the peer, 7 here");
}

TEST_CASE("every field of a message survives the wire")
{
	consensus::Message message;
	message.kind = consensus::MessageKind::snapshot;
	message.from = 1;
	message.to = 2;
	message.term = 3;
	message.log_term = 4;
	message.index = 5;
	message.commit = 6;
	message.commit_term = 7;
	message.reject = true;
	message.reject_hint = 8;
	message.request_snapshot = 9;
	message.priority = -10;
	message.context = std::string("\0\xff", 2);
	message.entries = {{11, 12, consensus::EntryKind::configuration, "data"}, {13, 14, {}, ""}};
	message.snapshot = consensus::SnapshotInfo{15, 16, {{1, 2}, {3}, {4}, {5}, true}, "token"};
	CHECK(decode_message(encode_message(message)) == message);
	CHECK(decode_message(encode_message({})) == consensus::Message{});
}

TEST_CASE("bytes that are no message are refused, as are kinds beyond a byte")
{
	CHECK(!decode_message("\xff\xff\xff"));
	CHECK(!decode_message(std::string("\x08\x83\x02", 3)));         // kind 259 = 3 + 256
	CHECK(!decode_message(std::string("\x72\x03\x18\x80\x02", 5))); // an entry of kind 256
	CHECK(!decode_message(std::string("\x7a\x03\x1a\x01\x01", 5))); // a configuration of one byte
}

TEST_CASE("a snapshot arrives in parts and is resumed where it stopped")
{
	const Directory directory;
	auto store = SnapshotStaging::open(options_of(directory)).value();
	const std::string image = crypto::random_bytes(600);
	const std::string token = crypto::sha256(image);

	const auto first = store.begin(3, token, 600, Instant{}).value();
	CHECK(first.have_bytes == 0);
	CHECK(store.write(first.ticket, 0, image.substr(0, 250), Instant{}) == 250u);

	const auto second = store.begin(3, token, 600, Instant{}).value();
	CHECK(second.have_bytes == 250);
	CHECK(store.write(first.ticket, 250, "late", Instant{}).error().kind == ErrorKind::conflict);
	CHECK(!store.write(second.ticket, 251, "gap", Instant{}));
	CHECK(!store.write(second.ticket, 250, std::string(351, 'x'), Instant{}));
	CHECK(store.finish(second.ticket).error().kind == ErrorKind::invalid_argument);
	CHECK(store.write(second.ticket, 250, image.substr(250), Instant{}) == 600u);

	const auto path = store.finish(second.ticket);
	REQUIRE(path);
	CHECK(SystemFiles().read(*path) == image);
	struct stat facts {};
	REQUIRE(stat(directory.path().c_str(), &facts) == 0);
	CHECK((facts.st_mode & 0777) == 0700);
	CHECK(store.begin(3, token, 600, Instant{}).value().have_bytes == 0);
	CHECK(SystemFiles().read(*path) == image); // it is not ours any more
}

TEST_CASE("a snapshot with a wrong SHA-256 is refused and removed")
{
	const Directory directory;
	auto store = SnapshotStaging::open(options_of(directory)).value();
	const auto begun = store.begin(3, crypto::sha256("image"), 5, Instant{}).value();
	REQUIRE(store.write(begun.ticket, 0, "imagf", Instant{}));
	CHECK(store.finish(begun.ticket).error().kind == ErrorKind::corrupt);
	CHECK(directory.files() == 0);
}

TEST_CASE("a snapshot that does not fit on the disk is refused before its first byte")
{
	const Directory directory;
	auto store = SnapshotStaging::open(options_of(directory, 699)).value();
	const auto begun = store.begin(3, crypto::sha256("x"), 600, Instant{});
	REQUIRE(!begun);
	CHECK(begun.error().kind == ErrorKind::resource_exhausted);
	CHECK(store.begin(3, crypto::sha256("x"), 599, Instant{}));
	CHECK(!store.begin(4, crypto::sha256("x"), 1001, Instant{}));
	CHECK(!store.begin(4, crypto::sha256("x"), 0, Instant{}));
	CHECK(!store.begin(4, "short", 10, Instant{}));
}

TEST_CASE("abandoned parts are removed after a timeout, for the sender's next snapshot, and at startup")
{
	const Directory directory;
	ManualClock clock;
	{
		auto store = SnapshotStaging::open(options_of(directory)).value();
		(void)store.begin(3, crypto::sha256("a"), 100, clock.now());
		(void)store.begin(3, crypto::sha256("b"), 100, clock.now());
		CHECK(directory.files() == 1);
		(void)store.begin(4, crypto::sha256("a"), 100, clock.now());
		CHECK(directory.files() == 2);
		clock.advance(59s);
		(void)store.begin(4, crypto::sha256("a"), 100, clock.now());
		store.forget_abandoned(clock.now());
		CHECK(directory.files() == 2);
		clock.advance(1s);
		store.forget_abandoned(clock.now());
		CHECK(directory.files() == 1);
	}
	CHECK(directory.files() == 1);
	REQUIRE(SnapshotStaging::open(options_of(directory)));
	CHECK(directory.files() == 0);
}

TEST_CASE("packed bytes survive a round trip, and a wrong size is detected")
{
	const std::string plain(100000, 'a');
	const std::string noise = crypto::random_bytes(1000);
	CHECK(pack(plain).size() < 1000);
	CHECK(unpack(pack(plain), plain.size()) == plain);
	CHECK(pack(noise).size() == 1000);
	CHECK(unpack(pack(noise), 1000) == noise);
	CHECK(!unpack(pack(plain), plain.size() - 1));
	CHECK(!unpack(pack(plain), plain.size() + 1));
	CHECK(!unpack("nonsense", 100));
}

// Tests forwarded streams: events, their end, and cancellation from either side.
#include "cluster/raft/forwarding/peer_fixture.h"

#include "cluster/pki/test_sanitizers.h"

#include "neuwerk/v1/hop.grpc.pb.h"

#include <atomic>
#include <deque>
#include <mutex>

using namespace neuwerk;
using namespace neuwerk::cluster;
using std::chrono::milliseconds;

namespace {

// A stream whose events the test supplies one by one.
class ScriptedStream final : public ForwardedStream {
public:
	void say(std::string event)
	{
		const std::scoped_lock lock(mutex_);
		events_.push_back(std::move(event));
		if (wake_)
			wake_();
	}
	void end()
	{
		const std::scoped_lock lock(mutex_);
		has_ended_ = true;
		if (wake_)
			wake_();
	}
	[[nodiscard]] std::string take() override
	{
		const std::scoped_lock lock(mutex_);
		std::string all;
		for (; !events_.empty(); events_.pop_front())
			all += events_.front();
		return all;
	}
	[[nodiscard]] bool ended() const override
	{
		const std::scoped_lock lock(mutex_);
		return has_ended_;
	}
	void on_ready(std::function<void()> wake) override
	{
		const std::scoped_lock lock(mutex_);
		wake_ = std::move(wake);
	}

private:
	mutable std::mutex mutex_;
	std::deque<std::string> events_;
	bool has_ended_ = false;
	std::function<void()> wake_;
};

// Never ends, and always has something.
class Flood final : public ForwardedStream {
public:
	explicit Flood(std::atomic<std::size_t> &given_bytes) : given_bytes_(given_bytes) {}
	[[nodiscard]] std::string take() override
	{
		given_bytes_ += 64 << 10;
		return std::string(64 << 10, 'f');
	}
	[[nodiscard]] bool ended() const override
	{
		return false;
	}
	void on_ready(std::function<void()>) override {}

private:
	std::atomic<std::size_t> &given_bytes_;
};

ForwardedReply streaming(std::shared_ptr<ForwardedStream> stream)
{
	return {.status = 200,
		.content_type = "text/event-stream",
		.headers = {},
		.body = {},
		.stream = std::move(stream)};
}

// Until `bytes` are there.
std::string take_all(ForwardedStream &stream, std::size_t bytes)
{
	std::string all;
	await([&] {
		all += stream.take();
		return all.size() >= bytes;
	});
	return all;
}

} // namespace

TEST_SUITE_BEGIN("forwarded streams" * doctest::skip(testing::is_under_tsan));

TEST_CASE("events arrive as they are produced, and the stream ends with its source")
{
	const auto scripted = std::make_shared<ScriptedStream>();
	scripted->say("first\n\n");
	const ForwardingPeer member([&](const ForwardedRequest &) { return streaming(scripted); });
	const auto reply = member.pass(get("/stream"));
	REQUIRE_MESSAGE(reply, reply.error().what);
	REQUIRE(reply->stream);
	CHECK(reply->content_type == "text/event-stream");
	CHECK(take_all(*reply->stream, 7) == "first\n\n");
	std::atomic<int> woken = 0;
	reply->stream->on_ready([&] { woken++; });
	CHECK(woken == 0);
	scripted->say(std::string(forwarding_chunk_bytes * 2 + 1, 'e'));
	CHECK(take_all(*reply->stream, forwarding_chunk_bytes * 2 + 1).size() ==
	      forwarding_chunk_bytes * 2 + 1);
	CHECK(woken >= 1);
	CHECK_FALSE(reply->stream->ended());
	scripted->say("last");
	scripted->end();
	await([&] { return reply->stream->ended(); });
	CHECK(reply->stream->take() == "last");
}

TEST_CASE("releasing a stream ends its source on the other node")
{
	std::weak_ptr<ScriptedStream> source;
	const ForwardingPeer member([&](const ForwardedRequest &) {
		const auto scripted = std::make_shared<ScriptedStream>();
		scripted->say("one");
		source = scripted;
		return streaming(scripted);
	});
	auto reply = member.pass(get("/stream"));
	REQUIRE(reply);
	CHECK(take_all(*reply->stream, 3) == "one");
	CHECK_FALSE(source.expired());
	reply->stream.reset();
	await([&] { return source.expired(); });
}

TEST_CASE("an owner may release a stream while it is being woken")
{
	const auto scripted = std::make_shared<ScriptedStream>();
	const ForwardingPeer member([&](const ForwardedRequest &) { return streaming(scripted); });
	auto reply = member.pass(get("/stream"));
	REQUIRE(reply);
	const auto owner = std::make_shared<std::shared_ptr<ForwardedStream>>(std::move(reply->stream));
	(*owner)->on_ready([owner] { owner->reset(); });
	scripted->say("now");
	await([&] { return scripted.use_count() == 1; }); // the other node has released it too
}

TEST_CASE("the read-ahead of an unconsumed stream is bounded")
{
	std::atomic<std::size_t> given_bytes = 0;
	const ForwardingPeer member(
		[&](const ForwardedRequest &) { return streaming(std::make_shared<Flood>(given_bytes)); });
	const auto reply = member.pass(get("/stream"));
	REQUIRE(reply);
	await([&] { return given_bytes > forwarding_stream_bytes + forwarding_chunk_bytes; });
	for (std::size_t taken = 0; taken < 4 * forwarding_stream_bytes;) {
		const std::string ready = reply->stream->take();
		CHECK(ready.size() <= forwarding_stream_bytes);
		taken += ready.size();
	}
}

TEST_CASE("a stream ends when the other node stops, and when it falls silent")
{
	const auto scripted = std::make_shared<ScriptedStream>();
	ForwardingPeer member([&](const ForwardedRequest &) { return streaming(scripted); },
			      {.pulse = std::chrono::hours(1)});
	const auto silent = member.pass(get("/stream"), {.silence = soon});
	REQUIRE(silent);
	await([&] { return silent->stream->ended(); });
	const auto cut = member.pass(get("/stream"));
	REQUIRE(cut);
	CHECK_FALSE(cut->stream->ended());
	member.server->Shutdown(std::chrono::system_clock::now());
	await([&] { return cut->stream->ended(); });
}

TEST_CASE("a stream without events shows that it is alive")
{
	const auto scripted = std::make_shared<ScriptedStream>();
	const ForwardingPeer member([&](const ForwardedRequest &) { return streaming(scripted); },
				    {.pulse = milliseconds(1)});
	grpc::ClientContext context;
	const auto stub = v1::Hop::NewStub(member.channel);
	const auto pieces = stub->Pass(&context);
	v1::HopRequestPiece request;
	request.mutable_head()->set_method("GET");
	REQUIRE(pieces->Write(request));
	REQUIRE(pieces->WritesDone());
	v1::HopReplyPiece piece;
	REQUIRE(pieces->Read(&piece));
	CHECK(piece.head().is_stream());
	REQUIRE(pieces->Read(&piece));
	CHECK_FALSE(piece.has_head());
	CHECK(piece.data().empty());
	context.TryCancel();
	(void)pieces->Finish();
}

TEST_SUITE_END();

// Provides tests with a certificate, a small route table and a server on a free port.
#pragma once

#include "api/http/server.h"
#include "api/http/test_client.h"
#include "base/error_cause.h"
#include "base/temporary_directory.h"
#include "base/text.h"

#include <condition_variable>
#include <atomic>
#include <fstream>
#include <mutex>

namespace neuwerk::api {

// Blocks handlers until the test opens it.
class Gate {
public:
	void open()
	{
		const std::lock_guard lock(mutex_);
		is_open_ = true;
		changed_.notify_all();
	}
	void pass() // called by a handler
	{
		std::unique_lock lock(mutex_);
		waiting_count_++;
		changed_.notify_all();
		changed_.wait(lock, [&] { return is_open_; });
	}
	void await(int count) // waits until `count` handlers have arrived
	{
		std::unique_lock lock(mutex_);
		changed_.wait(lock, [&] { return waiting_count_ >= count; });
	}

private:
	std::mutex mutex_;
	std::condition_variable changed_;
	int waiting_count_ = 0;
	bool is_open_ = false;
};

// A stream that a test feeds.
class FedStream final : public StreamSource {
public:
	struct Feed {
		std::mutex mutex;
		std::condition_variable changed;
		std::string pending;
		std::string endless; // returned repeatedly
		bool is_ended = false, is_released = false;
		std::size_t taken_bytes = 0;
		std::function<void()> wake;

		void say(std::string_view bytes, bool end = false)
		{
			std::function<void()> wake_now;
			{
				const std::lock_guard lock(mutex);
				pending += bytes;
				is_ended = end;
				wake_now = wake;
			}
			if (wake_now)
				wake_now();
		}
		void await_release()
		{
			std::unique_lock lock(mutex);
			changed.wait(lock, [&] { return is_released; });
		}
	};
	explicit FedStream(std::shared_ptr<Feed> feed) : feed_(std::move(feed)) {}
	~FedStream() override
	{
		const std::lock_guard lock(feed_->mutex);
		feed_->is_released = true;
		feed_->changed.notify_all();
	}
	std::string take() override
	{
		const std::lock_guard lock(feed_->mutex);
		std::string bytes =
			feed_->endless.empty() ? std::exchange(feed_->pending, "") : feed_->endless;
		feed_->taken_bytes += bytes.size();
		return bytes;
	}
	[[nodiscard]] bool ended() const override
	{
		const std::lock_guard lock(feed_->mutex);
		return feed_->is_ended;
	}
	void on_ready(std::function<void()> wake) override
	{
		const std::lock_guard lock(feed_->mutex);
		feed_->wake = std::move(wake);
	}

private:
	std::shared_ptr<Feed> feed_;
};

// Fields that a test sets before start().
struct ServerFixture {
	TemporaryDirectory directory;
	ServerOptions options;
	Gate gate;
	std::atomic<bool> is_cached = false;   // for /recalled
	Placement placement = Placement::here; // of every route
	std::shared_ptr<FedStream::Feed> feed = std::make_shared<FedStream::Feed>();
	std::mutex mutex;
	std::vector<std::string> exchanges; // "GET /path 200"
	std::unique_ptr<Server> server;

	ServerFixture()
	{
		issue("server");
		options.bind = Endpoint{ipv4_loopback, 0};
		options.certificate_path = directory / "node.crt";
		options.key_path = directory / "node.key";
		options.unix_socket = directory / "api.sock";
		options.on_exchange = [this](const Exchange &exchange) {
			const std::lock_guard lock(mutex);
			exchanges.push_back(text(exchange.method, " ", exchange.route, " ", exchange.status));
		};
	}
	~ServerFixture()
	{
		gate.open();
		server.reset();
	}

	ServerFixture &start()
	{
		auto started = Server::start(options, routes(), authenticate);
		REQUIRE_MESSAGE(started, started.error().what);
		server = std::move(*started);
		return *this;
	}
	// Connected and past the handshake.
	[[nodiscard]] TestClient client()
	{
		TestClient client(server->port());
		REQUIRE(client.handshake());
		return client;
	}
	void issue(std::string_view name)
	{
		const crypto::Validity always{0, 4'000'000'000};
		const auto ca = crypto::create_ca("test ca", always);
		REQUIRE(ca);
		const auto leaf = crypto::issue_server_certificate(*ca, name, {"127.0.0.1"}, always);
		REQUIRE(leaf);
		std::ofstream(directory / "node.crt") << leaf->certificate_pem;
		std::ofstream(directory / "node.key") << leaf->key_pem;
	}
	Routes routes()
	{
		const auto add = [this](Method method, std::string_view path, Access access, Reads reads,
					std::function<Response(const Call &)> handle, bool quick = false) {
			return Route{method, path, access, reads, placement, {}, std::move(handle), quick};
		};
		const auto echo = [](const Call &call) { return Response{.body = call.request.body}; };
		const auto size = [](const Call &call) {
			return Response{.body = std::to_string(call.request.body.size())};
		};
		Route recalled = add(Method::get, "/api/v1/recalled", Access::user, Reads::no_body,
				     [](const Call &) { return Response{.body = "asked"}; });
		recalled.recall = [this]() -> std::optional<Response> {
			if (!is_cached)
				return std::nullopt;
			return Response{.body = "at hand"};
		};
		return {
			recalled,
			add(
				Method::get, "/api/v1/quick", Access::open, Reads::no_body,
				[](const Call &) { return Response{.body = "{}"}; }, true),
			add(Method::get, "/api/v1/auth/who", Access::user, Reads::no_body,
			    [](const Call &call) {
				    return Response{.body = call.subject.sub + "@" + call.request.peer};
			    }),
			add(Method::get, "/api/v1/slow", Access::open, Reads::no_body,
			    [this](const Call &) {
				    gate.pass();
				    return Response{.body = "slow"};
			    }),
			add(Method::post, "/api/v1/echo", Access::open, Reads::json_body, echo),
			add(Method::post, "/api/v1/ignore", Access::open, Reads::no_body, size),
			add(Method::post, "/api/v1/guarded", Access::user, Reads::json_body, size),
			add(Method::put, "/api/v1/policy", Access::open, Reads::policy_body, size),
			add(Method::erase, "/api/v1/gone", Access::open, Reads::no_body,
			    [](const Call &) {
				    return Response{.status = 204, .headers = {{"x-bad", "a\r\nb"}}};
			    }),
			add(Method::get, "/api/v1/large", Access::open, Reads::no_body,
			    [](const Call &) { return Response{.body = std::string(3 << 20, 'L')}; }),
			add(Method::get, "/api/v1/framed", Access::open, Reads::no_body,
			    [](const Call &) {
				    return Response{.body = "x",
						    .headers = {{"X-Frame-Options", "SAMEORIGIN"}}};
			    }),
			add(Method::get, "/api/v1/stream", Access::open, Reads::no_body,
			    [this](const Call &) {
				    return Response{.content_type = "text/event-stream",
						    .stream = std::make_shared<FedStream>(feed)};
			    }),
			add(Method::get, "/api/v1/local", Access::local, Reads::no_body,
			    [](const Call &call) {
				    return Response{.body = call.subject.sub + "@" + call.request.peer};
			    }),
		};
	}

private:
	static Result<identity::Subject> authenticate(const identity::Credentials &credentials)
	{
		if (!credentials.authorization)
			return fail(ErrorKind::unauthenticated, "missing bearer token",
				    ErrorCause::missing_token);
		return identity::Subject{.sub = "anna", .roles = {"admin"}};
	}
};

inline std::string get(std::string_view path, std::string_view more = "")
{
	return text("GET ", path, " HTTP/1.1\r\nHost: x\r\n", more, "\r\n");
}
inline std::string post(std::string_view path, std::string_view body, std::string_view more = "")
{
	return text("POST ", path, " HTTP/1.1\r\nHost: x\r\nContent-Length: ", body.size(), "\r\n", more,
		    "\r\n", body);
}

} // namespace neuwerk::api

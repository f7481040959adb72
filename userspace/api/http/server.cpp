// Starts and stops the server's listeners, I/O threads and workers.
#include "api/http/server.h"

#include "api/http/certificate_watch.h"
#include "api/http/listeners.h"
#include "api/http/placement.h"
#include "api/http/session.h"
#include "base/error_cause.h"
#include "base/log.h"
#include "base/text.h"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace neuwerk::api {

namespace asio = boost::asio;

namespace {

constexpr std::size_t least_loops_count = 2;
constexpr std::size_t most_loops_count = 4;
constexpr std::size_t reserved_descriptors_count = 512; // of the process, besides connections

RouterOptions router_options(const ServerOptions &options, Authenticate authenticate)
{
	RouterOptions router;
	router.authenticate = std::move(authenticate);
	router.body_limit_bytes = options.limits.body_bytes;
	router.policy_body_limit_bytes = options.limits.policy_body_bytes;
	router.on_auth = options.on_auth;
	router.closed = options.closed;
	router.routing = options.routing;
	return router;
}

// Raises the descriptor limit, or else lowers the connection limit. With systemd's default of 1,024, idle
// clients would otherwise use up the descriptors that the store, BPF maps and logs need.
ServerOptions fitted(ServerOptions options)
{
	rlimit files{};
	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return options;
	const rlim_t needed = options.limits.connection_count + reserved_descriptors_count;
	if (files.rlim_cur < needed) {
		files.rlim_cur = std::min<rlim_t>(files.rlim_max, needed);
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	if (files.rlim_cur < needed) {
		options.limits.connection_count =
			files.rlim_cur > 2 * reserved_descriptors_count
				? static_cast<std::size_t>(files.rlim_cur - reserved_descriptors_count)
				: reserved_descriptors_count;
		log::warning(text("api: at most ", options.limits.connection_count,
				  " connections: the process may have ", files.rlim_cur,
				  " descriptors (RLIMIT_NOFILE)"));
	}
	return options;
}

} // namespace

struct Server::State {
	ServerOptions options;
	Router router;
	const Placing placing;
	Workers workers;
	Host host;
	std::mutex mutex;
	std::condition_variable connection_ended;
	CertificateWatch certificate;
	std::vector<std::unique_ptr<Loop>> loops;
	std::unique_ptr<Listeners> listeners;
	std::optional<asio::steady_timer> certificate_timer; // on the first loop's thread
	std::vector<asio::executor_work_guard<asio::io_context::executor_type>> guards;
	std::vector<std::thread> threads;

	State(const ServerOptions &given, Routes routes, Authenticate authenticate)
	    : options(fitted(given)),
	      router(std::move(routes), router_options(given, std::move(authenticate))),
	      placing(given.cluster, Placing::pass_limit_of(given.limits.worker_count),
		      given.passes_requests),
	      workers(given.limits.worker_count),
	      host{router, placing, workers, options.limits,      options.on_exchange,
		   0,      0,       nullptr, given.is_for_metrics},
	      certificate(given.certificate_path, given.key_path, given.renew_certificate)
	{
		host.on_connection_end = [this] {
			const std::lock_guard lock(mutex);
			connection_ended.notify_all();
		};
		const std::size_t count =
			given.is_for_metrics ? 1
					     : std::clamp<std::size_t>(std::thread::hardware_concurrency(),
								       least_loops_count, most_loops_count);
		for (std::size_t i = 0; i < count; i++)
			loops.push_back(std::make_unique<Loop>());
		certificate_timer.emplace(loops.front()->context);
	}

	// Runs on the first loop's thread. The check reads and may write files, so it runs on a worker.
	void watch_certificate()
	{
		certificate_timer->expires_after(options.limits.certificate);
		certificate_timer->async_wait([this](boost::system::error_code cancelled) {
			if (cancelled)
				return;
			workers.post([this] {
				certificate.poll();
				asio::post(loops.front()->context, [this] { watch_certificate(); });
			});
		});
	}

	// Runs `step` on every loop's thread and waits for it.
	template <typename Step>
	void on_every_loop(Step step)
	{
		std::vector<std::future<void>> done;
		for (const auto &loop : loops) {
			auto finished = std::make_shared<std::promise<void>>();
			done.push_back(finished->get_future());
			asio::post(loop->context, [&step, &loop = *loop, finished] {
				step(loop);
				finished->set_value();
			});
		}
		for (auto &each : done)
			each.wait();
	}
};

Server::Server(std::unique_ptr<State> state) : state_(std::move(state)) {}

Result<std::unique_ptr<Server>> Server::start(const ServerOptions &options, Routes routes,
					      identity::Identity &identity)
{
	return start(options, std::move(routes), [&identity](const identity::Credentials &credentials) {
		return identity.authenticate(credentials);
	});
}

Result<std::unique_ptr<Server>> Server::start(const ServerOptions &options, Routes routes,
					      Authenticate authenticate)
{
	auto state = std::make_unique<State>(options, std::move(routes), std::move(authenticate));
	const bool has_https = options.bind && !options.is_plain;
	NW_TRY(has_https ? state->certificate.read() : Result<>());
	std::function<TlsContext()> tls;
	if (has_https)
		tls = [raw = state.get()] { return raw->certificate.current(); };
	state->listeners = std::make_unique<Listeners>(state->host, state->loops, std::move(tls));
	NW_TRY(state->listeners->open(options.bind, options.unix_socket));
	for (const auto &loop : state->loops) {
		state->guards.push_back(asio::make_work_guard(loop->context));
		state->threads.emplace_back([raw = loop.get()] { raw->context.run(); });
	}
	if (has_https)
		asio::post(state->loops.front()->context, [raw = state.get()] { raw->watch_certificate(); });
	return std::unique_ptr<Server>(new Server(std::move(state)));
}

std::uint16_t Server::port() const
{
	return state_->listeners->port();
}

Result<> Server::reload_certificate()
{
	return state_->options.bind ? state_->certificate.read() : Result<>();
}

Response Server::answer(PassedRequest passed)
{
	return answer(std::move(passed), false);
}

Response Server::answer_routed(PassedRequest passed)
{
	return answer(std::move(passed), true);
}

Response Server::answer(PassedRequest passed, bool may_go_on)
{
	const Head head = head_of(std::move(passed));
	Router::Decision decision = state_->router.decide(state_->router.match_here(head), head);
	Response response;
	if (decision.refusal)
		response = std::move(*decision.refusal);
	else if (head.request.body.size() > decision.body_limit_bytes)
		response = error_response(
			413,
			text("request body too large: the limit is ", decision.body_limit_bytes, " bytes"),
			ErrorCause::body_too_large);
	else
		response = may_go_on ? state_->placing.answer(decision, head)
				     : state_->placing.answer_passed(decision, head);
	state_->placing.stamp(response);
	return response;
}

void Server::stop()
{
	if (state_->threads.empty())
		return;
	state_->on_every_loop([this](Loop &loop) {
		if (&loop == state_->loops.front().get())
			state_->listeners->close();
		loop.is_draining = true;
		const auto sessions = loop.sessions; // a copy, because closing removes them
		for (const auto &session : sessions)
			session->drain();
	});
	{
		std::unique_lock lock(state_->mutex);
		state_->connection_ended.wait_for(lock, state_->options.limits.stop, [this] {
			return state_->host.connection_count.load() == 0;
		});
	}
	state_->workers.stop();
	state_->on_every_loop([](Loop &loop) {
		const auto sessions = loop.sessions; // a copy, because closing removes them
		for (const auto &session : sessions)
			session->close();
	});
	state_->guards.clear();
	for (const auto &loop : state_->loops)
		loop->context.stop();
	for (std::thread &thread : state_->threads)
		thread.join();
	state_->threads.clear();
}

// NOLINTNEXTLINE(bugprone-exception-escape): what cannot be closed ends the process
Server::~Server()
{
	stop();
}

} // namespace neuwerk::api

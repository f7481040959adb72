// Implements Wire with listeners, connections and channels on one thread. Replies leave after each batch.
#include "features/dns/sockets/sockets.h"

#include "features/dns/sockets/outlet.h"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <openssl/rand.h>
#include <sys/resource.h>

#include <future>
#include <set>
#include <thread>

namespace neuwerk::names {

namespace asio = boost::asio;

class Service::Loop final : public Wire {
public:
	Loop(Dependencies deps, Trust trust);
	void drain();

	template <typename Task>
	auto call(Task task)
	{
		std::packaged_task<std::invoke_result_t<Task>()> job(std::move(task));
		auto answer = job.get_future();
		asio::post(io_, std::move(job));
		return answer.get();
	}
	[[nodiscard]] Result<> listen(const std::vector<Endpoint> &endpoints);
	void with_proxy(const std::function<void(Proxy &)> &task)
	{
		call([&] {
			task(proxy_);
			settle();
		});
	}
	[[nodiscard]] Status status() const
	{
		return {proxy_.counts(), faults_};
	}

	// The clock is read once for each batch of messages.
	[[nodiscard]] Instant now() const override
	{
		if (!batch_time_)
			batch_time_ = std::chrono::steady_clock::now();
		return *batch_time_;
	}
	void reply(const Client &client, std::string_view message) override
	{
		put(sources_, client.source_id, &client, message);
	}
	void send(ChannelId channel, std::string_view message) override
	{
		put(channels_, channel, nullptr, message);
	}
	void open(ChannelId channel, std::size_t upstream, bool is_stream) override;
	void close(ChannelId channel) override
	{
		drop(channels_, channel);
	}
	[[nodiscard]] std::uint64_t random() override;

private:
	using Outlets = std::unordered_map<std::uint64_t, std::shared_ptr<Outlet>>;
	struct Listener {
		Endpoint endpoint;
		std::uint64_t source_id;
		int datagram_socket;
		std::shared_ptr<asio::posix::stream_descriptor> acceptor;
	};
	static constexpr Duration accept_pause = std::chrono::milliseconds(100); // without descriptors

	[[nodiscard]] Result<> add_listener(const Endpoint &endpoint);
	[[nodiscard]] Result<Fd> socket_for(const Endpoint &endpoint, int type);
	void accept(const std::shared_ptr<asio::posix::stream_descriptor> &acceptor);
	void serve(Fd socket, Client client);
	void put(const Outlets &outlets, std::uint64_t name, const Client *to, std::string_view message);
	static void drop(Outlets &outlets, std::uint64_t name);
	void settle();

	Dependencies deps_;
	const Trust trust_;
	std::array<std::uint64_t, 512> randoms_{};
	std::size_t random_count_ = 0;
	asio::io_context io_{1};
	asio::steady_timer timer_{io_};
	Instant timer_due_ = Instant::max();
	mutable std::optional<Instant> batch_time_;
	Proxy proxy_;
	std::vector<Listener> listeners_;
	Outlets sources_, channels_;
	std::vector<std::shared_ptr<Outlet>> unflushed_;
	std::multiset<Address> connected_;
	std::uint64_t last_source_id_ = 0;
	std::vector<std::string> faults_;
	bool is_draining_ = false;
	std::thread thread_;
};

Service::Loop::Loop(Dependencies deps, Trust trust)
    : deps_(std::move(deps)), trust_(std::move(trust)),
      proxy_({deps_.settings, deps_.grants, *this, deps_.events, deps_.on_refreshed, deps_.zone}),
      faults_(deps_.settings.upstreams.size()), thread_([this] {
	      pthread_setname_np(pthread_self(), "nw-dns");
	      const auto work = asio::make_work_guard(io_);
	      io_.run();
      })
{
	if (deps_.zone)
		deps_.zone->set_listener([this](Ticket ticket, bool is_confirmed) {
			asio::post(io_, [this, ticket, is_confirmed] {
				proxy_.on_delivered(ticket, is_confirmed);
				settle();
			});
		});
}

// Every exchange ends by its timeout at the latest.
void Service::Loop::drain()
{
	asio::post(io_, [this] {
		is_draining_ = true;
		for (const auto &[id, source] : sources_)
			source->stop_reading();
		settle();
	});
	thread_.join();
	if (deps_.zone)
		deps_.zone->set_listener({});
}

std::uint64_t Service::Loop::random()
{
	if (random_count_ == 0) {
		if (RAND_bytes(reinterpret_cast<unsigned char *>(randoms_.data()), sizeof randoms_) != 1)
			std::abort();
		random_count_ = randoms_.size();
	}
	return randoms_.at(--random_count_);
}

void Service::Loop::put(const Outlets &outlets, std::uint64_t name, const Client *to,
			std::string_view message)
{
	if (const auto found = outlets.find(name); found != outlets.end() && found->second->send(to, message))
		unflushed_.push_back(found->second);
}

void Service::Loop::drop(Outlets &outlets, std::uint64_t name)
{
	if (const auto taken = outlets.extract(name))
		taken.mapped()->close();
}

void Service::Loop::settle()
{
	batch_time_.reset();
	deps_.before_replies();
	for (const auto &outlet : unflushed_)
		outlet->flush();
	unflushed_.clear();
	if (is_draining_ && proxy_.is_idle())
		io_.stop();
	if (proxy_.deadline() >= timer_due_)
		return;
	timer_.expires_at(timer_due_ = proxy_.deadline());
	timer_.async_wait([this](const auto &moved) {
		if (moved)
			return;
		timer_due_ = Instant::max();
		proxy_.tick();
		settle();
	});
}

void Service::Loop::open(ChannelId channel, std::size_t upstream, bool is_stream)
{
	const Upstream &to = deps_.settings.upstreams.at(upstream);
	Outlet::Events events{[this, channel, upstream](const Client &, std::string_view message) {
				      faults_[upstream].clear();
				      proxy_.receive(channel, message);
				      return false;
			      },
			      [this] { settle(); },
			      [this, channel, upstream](const std::string &why) {
				      faults_[upstream] = why;
				      proxy_.on_broken(channel);
				      settle();
			      }};
	if (is_stream)
		channels_[channel] = dial_stream(io_, to, trust_, std::move(events));
	else if (auto socket = connected_socket(to.endpoint))
		channels_[channel] = read_datagrams(io_, std::move(*socket), std::move(events));
	else
		asio::post(io_,
			   [on_broken = events.on_broken, why = socket.error().what] { on_broken(why); });
}

Result<> Service::Loop::listen(const std::vector<Endpoint> &endpoints)
{
	bool is_changed = 0 != std::erase_if(listeners_, [&](const Listener &listener) {
				  if (std::ranges::count(endpoints, listener.endpoint) != 0)
					  return false;
				  drop(sources_, listener.source_id);
				  listener.acceptor->close();
				  return true;
			  });
	Result<> outcome;
	for (const Endpoint &endpoint : endpoints)
		if (std::ranges::count(listeners_, endpoint, &Listener::endpoint) == 0) {
			auto added = add_listener(endpoint);
			is_changed |= added.has_value();
			if (outcome)
				outcome = std::move(added);
		}
	is_changed |= !std::exchange(deps_.inherited, {}).empty();
	std::vector<int> sockets;
	for (const Listener &listener : listeners_)
		sockets.insert(sockets.end(), {listener.datagram_socket, listener.acceptor->native_handle()});
	if (is_changed && deps_.on_listeners)
		deps_.on_listeners(sockets);
	return outcome;
}

Result<Fd> Service::Loop::socket_for(const Endpoint &endpoint, int type)
{
	for (Fd &socket : deps_.inherited)
		if (is_bound_to(socket, endpoint, type))
			return std::move(socket);
	return bound_socket(endpoint, type);
}

Result<> Service::Loop::add_listener(const Endpoint &endpoint)
{
	auto datagrams = socket_for(endpoint, SOCK_DGRAM), streams = socket_for(endpoint, SOCK_STREAM);
	if (!datagrams || !streams)
		return std::unexpected(datagrams ? streams.error() : datagrams.error());
	const std::uint64_t source_id = ++last_source_id_;
	listeners_.push_back({endpoint, source_id, datagrams->get(),
			      std::make_shared<asio::posix::stream_descriptor>(io_, streams->release())});
	sources_[source_id] = read_datagrams(io_, std::move(*datagrams),
					     {[this, source_id](Client client, std::string_view message) {
						      client.source_id = source_id;
						      return proxy_.receive(client, message);
					      },
					      [this] { settle(); },
					      {}});
	accept(listeners_.back().acceptor);
	return {};
}

void Service::Loop::accept(const std::shared_ptr<asio::posix::stream_descriptor> &acceptor)
{
	acceptor->async_wait(asio::posix::descriptor_base::wait_read, [this, acceptor](const auto &closed) {
		if (closed || is_draining_)
			return;
		SocketAddress peer;
		Fd socket(accept4(acceptor->native_handle(), peer.get(), &peer.bytes,
				  SOCK_NONBLOCK | SOCK_CLOEXEC));
		const bool is_starved = !socket && errno != EAGAIN && errno != ECONNABORTED;
		if (socket)
			serve(std::move(socket), peer.client());
		const auto pause =
			std::make_shared<asio::steady_timer>(io_, is_starved ? accept_pause : Duration());
		pause->async_wait([this, acceptor, pause](const auto &) { accept(acceptor); });
	});
}

void Service::Loop::serve(Fd socket, Client client)
{
	if (connected_.size() >= connection_limit_count ||
	    connected_.count(client.endpoint.address) >= connections_per_client)
		return;
	client.source_id = ++last_source_id_;
	client.is_stream = true;
	const auto place = connected_.insert(client.endpoint.address);
	sources_[client.source_id] =
		serve_stream(io_, std::move(socket), client,
			     {[this](const Client &from, std::string_view message) {
				      return !is_draining_ && proxy_.receive(from, message);
			      },
			      [this] { settle(); },
			      [this, place, source_id = client.source_id](const std::string &) {
				      connected_.erase(place);
				      drop(sources_, source_id);
			      }});
}

namespace {

Result<Trust> trust_for(const Settings &settings)
{
	const bool has_tls = std::ranges::any_of(settings.upstreams,
						 [](const Upstream &each) { return !each.tls_name.empty(); });
	return has_tls ? trust_in(settings.upstream_ca) : Trust();
}

} // namespace

Result<std::unique_ptr<Service>> Service::start(Dependencies deps)
{
	if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = std::min(files.rlim_max,
					  files.rlim_cur + 3 * connection_limit_count); // and the upstreams
		setrlimit(RLIMIT_NOFILE, &files);
	}
	return trust_for(deps.settings).transform([&](const Trust &trust) {
		return std::unique_ptr<Service>(new Service(std::make_unique<Loop>(std::move(deps), trust)));
	});
}

Result<> check_upstream_ca(const Settings &settings)
{
	return trust_for(settings).transform([](const Trust &) {});
}

Service::Service(std::unique_ptr<Loop> loop) : loop_(std::move(loop)) {}

Service::~Service() // NOLINT(bugprone-exception-escape): without memory or threads nothing ends in order
{
	loop_->drain();
}

Result<> Service::listen(const std::vector<Endpoint> &endpoints)
{
	return loop_->call([&] { return loop_->listen(endpoints); });
}

std::future<Probe> Service::probe(const Address &client, const Question &question)
{
	const auto promise = std::make_shared<std::promise<Probe>>();
	auto future = promise->get_future();
	loop_->with_proxy([&](Proxy &proxy) {
		proxy.probe(client, question,
			    [promise](Probe result) { promise->set_value(std::move(result)); });
	});
	return future;
}

void Service::resolve(const Address &client, const Question &question,
		      const std::function<void(Probe)> &on_result, ProxiedServer server)
{
	loop_->with_proxy([&](Proxy &proxy) { proxy.resolve(client, question, on_result, server); });
}

void Service::refresh(const std::vector<Question> &questions)
{
	loop_->with_proxy([&](Proxy &proxy) {
		for (const Question &question : questions)
			proxy.refresh(question);
	});
}

Service::Status Service::status() const
{
	return loop_->call([this] { return loop_->status(); });
}

} // namespace neuwerk::names

// Runs one probe for all connections that wait for the same address, port, name and source.
#include "proxy/probes.h"

#include "proxy/peer.h"
#include "proxy/sockets.h"
#include "proxy/worker.h"

#include <algorithm>

namespace neuwerk::proxy {

class Probes::Probe final : public Task {
public:
	Probe(Worker &worker, Key key)
	    : worker_(worker), key_(std::move(key)), server_(worker.loop(), [this] { run(); }),
	      deadline_(worker.now() + probe_timeout)
	{
	}

	void start(model::Packet packet)
	{
		const auto &[address, port, name, authority, egress] = key_;
		const auto configuration = worker_.shared.configuration();
		if (is_forbidden_destination(address, configuration->settings()))
			return fail_with("the proxy never connects to this address");
		worker_.counts.probes.add();
		Result<Hop> hop = authority ? configuration->hop_to_parent(*authority) : Hop{{address, port}};
		if (!hop)
			return fail_with(hop.error().what);
		packet.destination = hop->endpoint.address;
		const Result<Egress> chosen =
			authority ? worker_.shared.dependencies.egress_of(packet, true) : egress;
		if (!chosen)
			return fail_with(chosen.error().what);
		if (const Result<> started = server_.connect(std::move(*hop), *chosen,
							     configuration->settings(), worker_.shared.flows);
		    !started)
			return fail_with(started.error().what);
		server_.start_tls(configuration->stream_for_probe(server_, name));
	}

	void run() override
	{
		const Result<bool> is_connected = server_.poll_connect();
		if (!is_connected)
			return fail_with(is_connected.error().what);
		if (!*is_connected)
			return;
		const TlsStream::Progress progress = server_.handshake();
		const TlsStream &tls = *server_.tls();
		server_.flush();
		// A TLS 1.2 server that wants a client certificate has signed its key exchange before it
		// refuses us.
		if (progress == TlsStream::Progress::done ||
		    (progress != TlsStream::Progress::waits && tls.is_asked_for_certificate)) {
			server_.shut(End::clean);
			server_.flush();
			end({tls.server_certificate(), tls.is_tls13()});
		} else if (progress != TlsStream::Progress::waits) {
			fail_with(tls.failure ? tls.failure->what : "the server closed the connection");
		}
	}

	void sweep() override
	{
		if (server_.is_open() && worker_.now() > deadline_)
			fail_with("the server did not answer in time");
	}

private:
	void fail_with(std::string problem)
	{
		end({.problem = std::move(problem)});
	}

	void end(const ProbeResult &result)
	{
		server_.close(result.certificate != nullptr);
		worker_.remove(*this);
		worker_.shared.probes.complete(key_, result, worker_.now());
	}

	Worker &worker_;
	const Key key_;
	Peer server_;
	const Instant deadline_;
};

void Probes::ask(Worker &worker, const inspection::Connection &connection,
		 std::optional<std::string> authority, Done done)
{
	const Result<Egress> egress =
		worker.shared.dependencies.egress_of(connection.packet, authority.has_value());
	if (!egress)
		return done({.problem = egress.error().what});
	Key key{connection.packet.destination, connection.packet.destination_port, connection.name,
		std::move(authority), *egress};
	const Instant now = worker.shared.dependencies.now();
	std::unique_lock lock(mutex_);
	ProbeResult result{.problem = "too many probes are running"};
	const auto cached = cache_.find(key);
	const auto running = running_.find(key);
	if (cached != cache_.end() && now < cached->second.expires_at) {
		result = cached->second.result;
	} else if (running != running_.end() && running->second.size() < waiter_limit_count) {
		return running->second.push_back(std::move(done));
	} else if (running == running_.end() && running_.size() < running_limit_count) {
		running_[key].push_back(std::move(done));
		return worker.post([&worker, key = std::move(key), packet = connection.packet] {
			const auto probe = std::make_shared<Probe>(worker, key);
			worker.add(probe);
			probe->start(packet);
		});
	}
	lock.unlock();
	done(std::move(result));
}

void Probes::complete(const Key &key, const ProbeResult &result, Instant now)
{
	std::unique_lock lock(mutex_);
	if (cache_.size() >= cache_limit_count)
		cache_.erase(std::ranges::min_element(
			cache_, {}, [](const auto &each) { return each.second.expires_at; }));
	cache_[key] = {result, now + (result.certificate ? Duration(success_lifetime) : failure_lifetime)};
	const auto entry = running_.extract(key);
	lock.unlock();
	for (const Done &done : entry.mapped())
		done(result);
}

} // namespace neuwerk::proxy

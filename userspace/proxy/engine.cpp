// Starts the threads, and gives each new connection to the next one.
#include "proxy/engine.h"

#include "proxy/early_connections.h"
#include "proxy/listeners.h"
#include "proxy/session.h"

namespace neuwerk::proxy {

class Engine::Workers {
public:
	Workers(Dependencies dependencies, unsigned count) : shared(std::move(dependencies))
	{
		for (unsigned i = 0; i < count; i++)
			all.push_back(std::make_unique<Worker>(shared, count));
		listeners.emplace(all.front()->loop(), [this](Fd client,
							      std::optional<Endpoint> destination) {
			const auto source =
				early && destination ? remote_endpoint(client.get()) : std::nullopt;
			serve(std::move(client), destination,
			      source && destination ? early->take(*source, *destination) : OpenConnection());
		});
		all.front()->start([this] {
			listeners->resume();
			if (early)
				early->expire();
		});
		for (unsigned i = 1; i < count; i++)
			all[i]->start([] {});
	}

	~Workers()
	{
		for (const auto &worker : all)
			worker->stop();
	}

	Worker &next()
	{
		return *all[turn_.fetch_add(1, std::memory_order_relaxed) % all.size()];
	}

	void serve(Fd client, const std::optional<Endpoint> &destination, OpenConnection server = {})
	{
		Worker &worker = next();
		worker.post([&worker, fd = std::make_shared<Fd>(std::move(client)), destination,
			     made = std::make_shared<OpenConnection>(std::move(server))] {
			Session::serve(worker, std::move(*fd), destination, std::move(*made));
		});
	}

	Shared shared;
	std::vector<std::unique_ptr<Worker>> all;
	std::optional<Listeners> listeners;      // on the first worker
	std::unique_ptr<EarlyConnections> early; // too

private:
	std::atomic<std::size_t> turn_ = 0;
};

Engine::Engine(Dependencies dependencies, unsigned thread_count)
    : workers_(std::make_unique<Workers>(std::move(dependencies), std::max(thread_count, 1U)))
{
}

Engine::~Engine() = default;

Result<> Engine::configure(const Settings &settings)
{
	auto configuration = NW_TRY(Configuration::of(settings));
	workers_->shared.set_configuration(std::move(configuration));
	return {};
}

void Engine::set_blocks(std::span<const Block> blocks)
{
	workers_->shared.set_blocks(std::make_shared<const BlockIndex>(blocks));
}

void Engine::set_secrets(Secrets secrets)
{
	workers_->shared.set_secrets(std::make_shared<const Secrets>(std::move(secrets)));
}

void Engine::listen(ListenerKind kind, std::vector<Fd> listeners)
{
	workers_->all.front()->post([&all = *workers_->listeners, kind,
				     sockets = std::make_shared<std::vector<Fd>>(std::move(listeners))] {
		all.replace(kind, std::move(*sockets));
	});
}

void Engine::connect_first(std::shared_ptr<SynSource> syns)
{
	workers_->all.front()->post([&workers = *workers_, syns = std::move(syns)] {
		workers.early = std::make_unique<EarlyConnections>(*workers.all.front(), syns);
	});
}

void Engine::serve(Fd client, const Endpoint &destination)
{
	workers_->serve(std::move(client), destination);
}

void Engine::probe(const inspection::Connection &connection, Probed done)
{
	workers_->shared.probes.ask(
		workers_->next(), connection, std::nullopt,
		[done = std::move(done)](const ProbeResult &result) { done(result.certificate); });
}

Flows &Engine::flows()
{
	return workers_->shared.flows;
}

Counters Engine::counters() const
{
	Counters total;
	total.open_connections = workers_->shared.flows.client_count();
	for (const auto &worker : workers_->all)
		worker->counts.add_to(total);
	return total;
}

} // namespace neuwerk::proxy

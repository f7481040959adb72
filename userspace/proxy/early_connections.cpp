// Releases or resets each held SYN by the server's answer.
#include "proxy/early_connections.h"

#include "proxy/protocols/limits.h"

#include <fcntl.h>

namespace neuwerk::proxy {

struct EarlyConnections::Entry {
	Entry(Worker &worker, HeldSyn held, std::function<void()> on_ready)
	    : flows(worker.shared.flows), syn(std::move(held)), server(worker.loop(), std::move(on_ready)),
	      gate(worker, syn.client, server), deadline(worker.now() + connect_timeout)
	{
		gate.set_destination(syn.server);
	}
	~Entry()
	{
		if (is_counted)
			flows.remove_client(syn.client.address);
	}

	Flows &flows;
	HeldSyn syn;
	Peer server;
	Gate gate;
	Instant deadline;
	bool is_counted = false;
};

EarlyConnections::EarlyConnections(Worker &worker, std::shared_ptr<SynSource> syns)
    : worker_(worker), syns_(std::move(syns))
{
	const auto on_ready = [this] {
		for (const HeldSyn &syn : syns_->take())
			add(syn);
		ready_.wait(Socket::reading);
	};
	if (!ready_.open(worker.loop(), Fd(fcntl(syns_->fd(), F_DUPFD_CLOEXEC, 0)), on_ready))
		throw std::bad_alloc();
	ready_.wait(Socket::reading);
}

EarlyConnections::~EarlyConnections() = default;

EarlyConnections::Key EarlyConnections::key_of(const Endpoint &client, const Endpoint &server)
{
	return {client.address, client.port, server.address, server.port};
}

// A connection that must not be made yet is released at once. Its session decides and reports.
void EarlyConnections::add(const HeldSyn &syn)
{
	const Key key = key_of(syn.client, syn.server);
	if (const auto known = entries_.find(key); known != entries_.end()) {
		known->second->syn = syn;
		if (!known->second->server.is_connecting())
			syns_->release(syn);
		return;
	}
	const auto configuration = worker_.shared.configuration();
	const Settings &settings = configuration->settings();
	auto entry = std::make_unique<Entry>(worker_, syn, [this, key] { poll(key); });
	if (is_forbidden_destination(syn.server.address, settings) ||
	    uses_parent(settings, "", syn.server.address) || !entry->gate.may_allow_anything())
		return syns_->release(syn);
	entry->is_counted = worker_.shared.flows.add_client(entry->gate.packet(), settings);
	if (!entry->is_counted)
		return refuse(*entry, {ErrorKind::resource_exhausted, "too many connections"});
	if (const Result<> started = entry->gate.connect(*configuration); !started)
		return refuse(*entry, started.error());
	entries_.emplace(key, std::move(entry));
}

void EarlyConnections::poll(const Key &key)
{
	Entry &entry = *entries_.at(key);
	const Result<bool> is_connected = entry.server.poll_connect();
	if (!is_connected) {
		refuse(entry, is_connected.error());
		entries_.erase(key);
	} else if (*is_connected) {
		entry.deadline = worker_.now() + accept_timeout;
		syns_->release(entry.syn);
	}
}

void EarlyConnections::refuse(Entry &entry, const Error &error)
{
	entry.gate.refuse(reason_of(error), error.what);
	syns_->reset(entry.syn);
}

OpenConnection EarlyConnections::take(const Endpoint &client, const Endpoint &server)
{
	const auto found = entries_.extract(key_of(client, server));
	return found && !found.mapped()->server.is_connecting() ? found.mapped()->server.release()
								: OpenConnection();
}

// The client of a silent server gets no answer either.
void EarlyConnections::expire()
{
	std::erase_if(entries_, [&](const auto &each) {
		Entry &entry = *each.second;
		const bool has_expired = worker_.now() > entry.deadline;
		if (has_expired && entry.server.is_connecting())
			entry.gate.refuse(inspection::Reason::upstream_failed, "connect: timed out");
		return has_expired;
	});
}

} // namespace neuwerk::proxy

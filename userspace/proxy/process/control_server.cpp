// Implements the proxy's gRPC service on a synchronous server.
#include "proxy/process/control_server.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "policy/inspection/openssl.h"

#include "neuwerk/v1/proxy.grpc.pb.h"

#include <grpcpp/grpcpp.h>
#include <sys/stat.h>

#include <atomic>

namespace neuwerk::proxy {

namespace {

constexpr Duration batch_period = std::chrono::milliseconds(100);

void add_counters(const Counters &counters, v1::ProxyStatus &status)
{
	status.set_open_connections(counters.open_connections);
	status.set_intercepted(counters.intercepted);
	status.set_relayed(counters.relayed);
	status.set_plain_http(counters.plain_http);
	status.set_allowed_requests(counters.allowed_requests);
	status.set_denied_requests(counters.denied_requests);
	status.set_bytes_to_servers(counters.bytes_to_servers);
	status.set_bytes_to_clients(counters.bytes_to_clients);
	status.set_leaves_made(counters.leaves_made);
	status.set_probes(counters.probes);
	for (const std::uint64_t count : counters.refusals)
		status.add_refusals(count);
}

bool has_certificate(const std::string &pem)
{
	const bool has_one = !inspection::certificates_in(pem).empty();
	if (!has_one)
		log::warning("a file of proxy.upstream_ca or proxy.host_cas has no valid certificate, and is "
			     "ignored");
	return has_one;
}

void update_cas(Settings &settings, const v1::ProxyUpstream &wanted)
{
	if (wanted.ca_pem().empty())
		settings.upstream_ca_pem.clear();
	else if (has_certificate(wanted.ca_pem()))
		settings.upstream_ca_pem = {wanted.ca_pem()};
	settings.host_cas.clear();
	for (const v1::ProxyHostCa &each : wanted.host_cas())
		if (has_certificate(each.pem()))
			settings.host_cas.push_back({{each.hosts().begin(), each.hosts().end()}, each.pem()});
}

Parent updated(Parent parent, const v1::ProxySettings &wanted)
{
	if (wanted.has_upstream())
		parent = {.authorization = wanted.upstream().parent_authorization()};
	for (const std::string &written : wanted.upstream().parent_endpoints())
		if (const auto endpoint = parse_endpoint(written))
			parent.endpoints.push_back(*endpoint);
	parent.except_hosts.clear();
	parent.except_networks.clear();
	for (const std::string &entry : wanted.parent_exceptions())
		if (const auto network = parse_network(entry))
			parent.except_networks.push_back(*network);
		else
			parent.except_hosts.push_back(entry);
	return parent;
}

Secrets secrets_in(const v1::InjectedSecrets &wanted)
{
	Secrets secrets;
	for (const v1::InjectedSecret &each : wanted.secrets())
		secrets[each.name()] = {each.value(), {each.hosts().begin(), each.hosts().end()}};
	return secrets;
}

Settings updated(Settings settings, const v1::ProxySettings &wanted)
{
	if (wanted.has_signer()) {
		settings.ca_chain_pem = wanted.signer().chain_pem();
		settings.ca_key_pem = wanted.signer().key_pem();
	}
	if (wanted.has_upstream())
		update_cas(settings, wanted.upstream());
	if (wanted.has_parent())
		settings.parent = updated(settings.parent.value_or(Parent()), wanted);
	else
		settings.parent.reset();
	settings.inside_devices.assign(wanted.inside_devices().begin(), wanted.inside_devices().end());
	settings.logs_requests = wanted.logs_requests();
	settings.logs_queries = wanted.logs_queries();
	settings.secret_parameters.assign(wanted.secret_parameters().begin(),
					  wanted.secret_parameters().end());
	settings.verifies_upstream = wanted.verifies_upstream();
	settings.answers_forbidden = wanted.answers_forbidden();
	settings.egress_device = wanted.egress_device();
	const auto source = parse_address(wanted.source_ipv4());
	settings.source_ipv4 = source ? std::optional(*source) : std::nullopt;
	settings.own_addresses.clear();
	for (const std::string &written : wanted.own_addresses())
		if (const auto address = parse_address(written))
			settings.own_addresses.push_back(*address);
	return settings;
}

} // namespace

class ControlServer::Service final : public v1::Proxy::Service {
public:
	explicit Service(Dependencies dependencies) : deps_(std::move(dependencies))
	{
		settings_ = deps_.settings;
		flow_service = make_flow_service(deps_.engine.flows(), deps_.backlog);
	}

	grpc::Status Configure(grpc::ServerContext *context, const v1::ProxySettings *wanted,
			       v1::ProxyStatus *status) override
	{
		is_enabled.wait(false);
		if (const auto configured = configure(*wanted); !configured)
			return {grpc::StatusCode::INVALID_ARGUMENT, configured.error().what};
		return Status(context, nullptr, status);
	}

	grpc::Status SetBlocks(grpc::ServerContext *context, const v1::ProxyBlocks *wanted,
			       v1::ProxyStatus *status) override
	{
		std::vector<Block> blocks;
		for (const v1::ProxyBlock &block : wanted->blocks())
			if (const auto network = parse_network(block.network()))
				blocks.push_back(
					{*network, Instant(std::chrono::nanoseconds(block.until_ns()))});
		deps_.engine.set_blocks(blocks);
		return Status(context, nullptr, status);
	}

	grpc::Status Status(grpc::ServerContext *, const v1::ProxyStatusRequest *,
			    v1::ProxyStatus *status) override
	{
		status->set_pid(static_cast<std::uint64_t>(getpid()));
		status->set_tag(deps_.tag);
		status->set_events_lost(deps_.outbox.lost_count());
		add_counters(deps_.engine.counters(), *status);
		status->set_is_configured(is_configured_);
		status->set_has_ca(has_ca_);
		return grpc::Status::OK;
	}

	grpc::Status Watch(grpc::ServerContext *context, const v1::ProxyWatchRequest *,
			   grpc::ServerWriter<v1::ProxyBatch> *writer) override
	{
		const std::uint64_t reader = ++reader_count_;
		deps_.outbox.repeat_queries();
		const auto is_current = [&] { return reader == reader_count_ && !context->IsCancelled(); };
		while (is_current())
			if (v1::ProxyBatch batch = deps_.outbox.take(batch_period);
			    batch.ByteSizeLong() != 0 && !(is_current() && writer->Write(batch))) {
				deps_.outbox.put_back(std::move(batch));
				break;
			}
		return grpc::Status::OK;
	}

	grpc::Status Answer(grpc::ServerContext *, const v1::ProxyAnswers *answers,
			    v1::ProxyAnswered *) override
	{
		for (const v1::ProxyAnswer &answer : answers->answers())
			deps_.outbox.answer(answer);
		return grpc::Status::OK;
	}

	void await_settings() const
	{
		is_configured_.wait(false);
	}

	std::atomic<bool> is_enabled = false;
	std::unique_ptr<grpc::Service> flow_service;
	std::unique_ptr<grpc::Server> server;

private:
	// Loading the system's CAs is slow. If a call times out on a busy host, its retry must not do it
	// again.
	Result<> configure(const v1::ProxySettings &wanted)
	{
		const std::scoped_lock lock(mutex_);
		if (std::string request = wanted.SerializeAsString();
		    request != last_request_ || !is_configured_) {
			last_outcome_ = apply(wanted);
			last_request_ = std::move(request);
		}
		return last_outcome_;
	}

	Result<> apply(const v1::ProxySettings &wanted)
	{
		if (wanted.has_secrets())
			deps_.engine.set_secrets(secrets_in(wanted.secrets()));
		Settings settings = updated(settings_, wanted);
		Result<> outcome = deps_.engine.configure(settings);
		if (!outcome) { // A CA that does not load must not stop the rules that need none.
			settings.ca_chain_pem = settings.ca_key_pem = "";
			if (!deps_.engine.configure(settings))
				return outcome;
		}
		if (settings.upstream_ca_pem != settings_.upstream_ca_pem)
			deps_.on_upstream_ca(settings.upstream_ca_pem);
		settings_ = std::move(settings);
		has_ca_ = !settings_.ca_chain_pem.empty();
		if (!is_configured_.exchange(true)) {
			is_configured_.notify_all();
			if (deps_.syns)
				deps_.engine.connect_first(deps_.syns);
			deps_.engine.listen(ListenerKind::transparent,
					    std::move(deps_.transparent_listeners));
			deps_.engine.listen(ListenerKind::explicit_proxy,
					    std::move(deps_.explicit_listeners));
			log::info("serving");
		}
		return outcome;
	}

	Dependencies deps_;
	std::atomic<std::uint64_t> reader_count_ = 0;
	std::atomic<bool> is_configured_ = false, has_ca_ = false;
	std::mutex mutex_; // for the members below
	Settings settings_;
	std::string last_request_;
	Result<> last_outcome_;
};

ControlServer::ControlServer(Dependencies dependencies)
    : service_(std::make_unique<Service>(std::move(dependencies)))
{
}

ControlServer::~ControlServer()
{
	if (service_->server)
		service_->server->Shutdown(std::chrono::system_clock::now());
}

Result<> ControlServer::listen(const std::string &socket)
{
	unlink(socket.c_str());
	const mode_t mask = umask(0177);
	grpc::ServerBuilder builder;
	builder.SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
	builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 2);
	builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
	builder.RegisterService(service_.get());
	builder.RegisterService(service_->flow_service.get());
	service_->server = builder.BuildAndStart();
	umask(mask);
	if (!service_->server)
		return fail(ErrorKind::unavailable,
			    text("cannot listen on ", socket, ": its directory is missing or read-only"));
	return {};
}

void ControlServer::await_settings() const
{
	service_->await_settings();
}

void ControlServer::enable()
{
	service_->is_enabled = true;
	service_->is_enabled.notify_all();
}

} // namespace neuwerk::proxy

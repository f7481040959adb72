// Evaluates each address of a host before it connects to it, and explains why none was reached.
#include "proxy/route.h"

#include "base/address.h"
#include "base/text.h"
#include "proxy/protocols/limits.h"
#include "proxy/sockets.h"

namespace neuwerk::proxy {

namespace {

constexpr std::uint16_t default_http_port = 80, default_https_port = 443;

Admission pending()
{
	return {.is_pending = true};
}

bool is_tunnel(const Exchange *exchange)
{
	return exchange && exchange->request.method == "CONNECT";
}

} // namespace

Route::Route(Worker &worker, Task &owner, Gate &gate, Peer &server, const Configuration &configuration)
    : worker_(worker), owner_(owner), gate_(gate), server_(server), configuration_(configuration)
{
}

Admission Route::admit(Exchange &exchange)
{
	if (stage_ != Stage::idle)
		return advance(&exchange);
	Authority target = exchange.resource.authority;
	const bool is_https = !original && exchange.resource.url_scheme == "https";
	if (original && target.host.empty())
		target = {format_address(original->address), original->address};
	if (original || target.port == 0)
		target.port = original ? original->port : is_https ? default_https_port : default_http_port;
	if (server_.is_open() && target == target_ && !is_tunnel(&exchange) &&
	    is_https == gate_.originates_tls)
		return conclude(&exchange);
	gate_.originates_tls = is_https;
	protocol_ = is_tunnel(&exchange) || is_https ? inspection::Protocol::tls : inspection::Protocol::http;
	return start(std::move(target), &exchange);
}

Admission Route::redirect()
{
	if (stage_ != Stage::idle)
		return advance(nullptr);
	protocol_ = gate_.connection().protocol;
	preferred_ = gate_.destination().address;
	return start({.host = gate_.connection().name, .port = gate_.destination().port}, nullptr);
}

Admission Route::advance(Exchange *exchange)
{
	if (stage_ == Stage::handshaking)
		return shake_hands(exchange);
	return stage_ == Stage::resolving ? take_addresses(exchange) : poll_connect(exchange);
}

Admission Route::start(Authority target, Exchange *exchange)
{
	server_.close(true);
	target_ = std::move(target);
	denied_ = forbidden_ = failed_ = std::nullopt;
	attempt_count_ = 0;
	if (target_.address) {
		addresses_ = {*target_.address};
		keep_address_for_parent(exchange);
		return try_next_address(exchange);
	}
	if (exchange)
		aim_at(gate_.client().is_ipv4() ? Address() : Address(Address::Bytes{}), exchange);
	stage_ = Stage::resolving;
	deadline_ = worker_.now() + resolve_timeout;
	resolved_.reset();
	worker_.shared.dependencies.resolve(
		{gate_.client(), target_.host, target_.port, can_do_without_address(exchange)},
		worker_.callback<Resolution>(owner_,
					     [this](Resolution found) { resolved_ = std::move(found); }));
	return pending();
}

// neuwerkd checks whether a rule needs the address.
bool Route::can_do_without_address(const Exchange *exchange)
{
	const Settings &settings = configuration_.settings();
	return settings.parent && settings.parent->except_networks.empty() &&
	       uses_parent(settings, target_.host, model::placeholder_for(gate_.client())) &&
	       !worker_.has_blocks(gate_.client().is_ipv4()) &&
	       (exchange || gate_.any_resolver() != inspection::Selection::AnyResolver::needs_lookup);
}

Admission Route::take_addresses(Exchange *exchange)
{
	if (!resolved_ && worker_.now() <= deadline_)
		return pending();
	Resolution found =
		resolved_.value_or(Resolution{.problem = text("resolving ", target_.host, " timed out")});
	// Behind a parent proxy, outside names often have no address.
	if (const Address unknown = model::placeholder_for(gate_.client());
	    exchange && found.is_allowed && found.addresses.empty() &&
	    uses_parent(configuration_.settings(), target_.host, unknown))
		found.addresses = {unknown};
	if (found.addresses.empty())
		return refuse_name(found, exchange);
	addresses_.assign(found.addresses.rbegin(), found.addresses.rend());
	std::ranges::stable_partition(addresses_, [&](const Address &each) { return each != preferred_; });
	keep_address_for_parent(exchange);
	return try_next_address(exchange);
}

Admission Route::refuse_name(const Resolution &found, Exchange *exchange)
{
	stage_ = Stage::idle;
	if (!exchange && resolved_ &&
	    gate_.any_resolver() != inspection::Selection::AnyResolver::needs_lookup)
		return {}; // The parent proxy gets the address that the client has chosen.
	if (!found.denial)
		return refuse(inspection::Reason::upstream_failed, found.problem, exchange);
	(void)gate_.evaluate(); // It finds the policy's generation.
	return {.refusal = gate_.conclude(
			{inspection::Verdict::Step::deny, inspection::Reason::policy, *found.denial, false,
			 text("this client may not resolve ", target_.host, ": ", found.problem)},
			exchange)};
}

// The parent may choose any address, so all must be allowed. Each attempt uses another address of the parent.
void Route::keep_address_for_parent(Exchange *exchange)
{
	const Settings &settings = configuration_.settings();
	const auto is_for_parent = [&](const Address &each) {
		return uses_parent(settings, target_.host, each);
	};
	if (!settings.parent || std::ranges::none_of(addresses_, is_for_parent))
		return;
	const auto denied = std::ranges::find_if(addresses_, [&](const Address &each) {
		return is_forbidden_destination(each, settings) || is_denied(each, exchange);
	});
	const Address kept = denied != addresses_.end() ? *denied : addresses_.back();
	addresses_.assign(std::max<std::size_t>(settings.parent->endpoints.size(), 1), kept);
}

bool Route::is_denied(const Address &address, Exchange *exchange)
{
	aim_at(address, exchange);
	return evaluate(exchange).step == inspection::Verdict::Step::deny;
}

void Route::aim_at(const Address &address, Exchange *exchange)
{
	gate_.set_destination({address, target_.port}, target_.address ? "" : target_.host);
	gate_.select(protocol_, target_.host);
	if (exchange)
		exchange->selected.reset();
}

inspection::Verdict Route::evaluate(Exchange *exchange)
{
	if (!exchange)
		return gate_.evaluate();
	return is_tunnel(exchange) ? gate_.evaluate_tunnel() : gate_.evaluate(*exchange);
}

Admission Route::try_next_address(Exchange *exchange)
{
	while (!addresses_.empty() && attempt_count_ < address_limit_count) {
		const Address address = addresses_.back();
		addresses_.pop_back();
		if (is_forbidden_destination(address, configuration_.settings())) {
			forbidden_ = address;
			continue;
		}
		if (address.is_ipv4() != gate_.client().is_ipv4()) // A rule has no meaning for such a pair.
			continue;
		if (is_denied(address, exchange)) {
			denied_ = address;
			continue;
		}
		attempt_count_++;
		if (const Result<> started = gate_.connect(
			    configuration_, !exchange || protocol_ == inspection::Protocol::tls);
		    !started) {
			failed_ = address;
			failure_ = started.error();
			continue;
		}
		stage_ = Stage::connecting;
		deadline_ = worker_.now() + (addresses_.empty() ? connect_timeout : next_address_delay);
		return pending();
	}
	return give_up(exchange);
}

Admission Route::poll_connect(Exchange *exchange)
{
	const Result<bool> is_connected = server_.poll_connect();
	if (is_connected && *is_connected)
		return gate_.originates_tls ? shake_hands(exchange) : conclude(exchange);
	if (is_connected && worker_.now() <= deadline_)
		return pending();
	failed_ = gate_.destination().address;
	failure_ = is_connected ? Error{ErrorKind::unavailable, "connect: timed out"} : is_connected.error();
	server_.close(false);
	return try_next_address(exchange);
}

Admission Route::shake_hands(Exchange *exchange)
{
	if (std::exchange(stage_, Stage::handshaking) != Stage::handshaking) {
		deadline_ = worker_.now() + handshake_timeout;
		server_.start_tls(configuration_.stream_to_server(server_, gate_.resolved_name(),
								  gate_.destination().address, ""));
	}
	const TlsStream::Progress progress = server_.handshake();
	if (progress == TlsStream::Progress::done)
		return conclude(exchange);
	if (progress == TlsStream::Progress::waits)
		return worker_.now() <= deadline_ ? pending()
						  : refuse(inspection::Reason::upstream_failed,
							   "TLS handshake: timed out", exchange);
	auto [reason, detail] = server_.tls()->handshake_problem();
	return refuse(reason, std::move(detail), exchange);
}

// The policy may have changed while the connection was made. A tunnel is reported when its protocol is known.
Admission Route::conclude(Exchange *exchange)
{
	using Step = inspection::Verdict::Step;
	stage_ = Stage::idle;
	if (!exchange) // The session evaluates it next.
		return {};
	const inspection::Verdict verdict = evaluate(exchange);
	const Settings &settings = configuration_.settings();
	if (const auto authority = gate_.parent_authority(settings);
	    authority && settings.parent && protocol_ == inspection::Protocol::http) {
		if (equal_ignoring_case(exchange->request.method, "TRACE") &&
		    !settings.parent->authorization.empty())
			return refuse(inspection::Reason::bad_request,
				      "TRACE would show the password of the parent proxy", exchange);
		return {.refusal = gate_.conclude(verdict, exchange),
			.via_parent = ViaParent{"http://" + *authority, settings.parent->authorization}};
	}
	if (!is_tunnel(exchange) || verdict.step == Step::deny)
		return {.refusal = gate_.conclude(verdict, exchange)};
	if (verdict.step == Step::intercept && target_.port == default_https_port &&
	    !configuration_.has_valid_ca())
		return refuse(inspection::Reason::no_ca, "", exchange);
	return {};
}

Admission Route::give_up(Exchange *exchange)
{
	using inspection::Reason;
	const std::optional<Address> &address = failed_ ? failed_ : denied_ ? denied_ : forbidden_;
	if (!address && target_.address)
		aim_at(*target_.address, exchange);
	if (!address)
		return refuse(Reason::upstream_failed,
			      text(target_.host, " has no address of the client's IP version"), exchange);
	aim_at(*address, exchange);
	if (failed_)
		return refuse(reason_of(failure_),
			      text(format_endpoint(gate_.destination()), ": ", failure_.what), exchange);
	if (!denied_)
		return refuse(Reason::forbidden_address, format_address(*address), exchange);
	const inspection::Verdict verdict = evaluate(exchange);
	if (verdict.step != inspection::Verdict::Step::deny)
		return refuse(Reason::upstream_failed, "the policy has just changed; try again", exchange);
	stage_ = Stage::idle;
	return {.refusal = gate_.conclude(verdict, exchange)};
}

Admission Route::refuse(inspection::Reason reason, std::string detail, Exchange *exchange)
{
	stage_ = Stage::idle;
	return {.refusal = gate_.refuse(reason, std::move(detail), exchange)};
}

} // namespace neuwerk::proxy

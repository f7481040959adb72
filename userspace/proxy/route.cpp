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
	target.port = target.port == 0 ? default_http_port : target.port;
	if (server_.is_open() && target == target_ && !is_tunnel(&exchange))
		return conclude(&exchange);
	protocol_ = is_tunnel(&exchange) ? inspection::Protocol::tls : inspection::Protocol::http;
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
		return try_next_address(exchange);
	}
	if (exchange)
		aim_at(gate_.client().is_ipv4() ? Address() : Address(Address::Bytes{}), exchange);
	stage_ = Stage::resolving;
	deadline_ = worker_.now() + resolve_timeout;
	resolved_.reset();
	using Addresses = Result<std::vector<Address>>;
	worker_.shared.dependencies.resolve(gate_.client(), target_.host,
					    worker_.callback<Addresses>(owner_, [this](Addresses found) {
						    resolved_ = std::move(found);
					    }));
	return pending();
}

Admission Route::take_addresses(Exchange *exchange)
{
	using inspection::Reason;
	if (!resolved_ && worker_.now() <= deadline_)
		return pending();
	if (!resolved_)
		return refuse(Reason::upstream_failed, text("resolving ", target_.host, " timed out"),
			      exchange);
	if (!*resolved_)
		return refuse(Reason::upstream_failed, resolved_->error().what, exchange);
	const std::vector<Address> &found = **resolved_;
	if (found.empty())
		return refuse(Reason::policy, text("this client may not resolve ", target_.host), exchange);
	addresses_.assign(found.rbegin(), found.rend());
	std::ranges::stable_partition(addresses_, [&](const Address &each) { return each != preferred_; });
	return try_next_address(exchange);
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
		aim_at(address, exchange);
		if (evaluate(exchange).step == inspection::Verdict::Step::deny) {
			denied_ = address;
			continue;
		}
		attempt_count_++;
		if (const Result<> started = gate_.connect(configuration_.settings()); !started) {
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
		return conclude(exchange);
	if (is_connected && worker_.now() <= deadline_)
		return pending();
	failed_ = gate_.destination().address;
	failure_ = is_connected ? Error{ErrorKind::unavailable, "connect: timed out"} : is_connected.error();
	server_.close(false);
	return try_next_address(exchange);
}

// The policy may have changed while the connection was made. A tunnel is reported when its protocol is known.
Admission Route::conclude(Exchange *exchange)
{
	using Step = inspection::Verdict::Step;
	stage_ = Stage::idle;
	if (!exchange) // The session evaluates it next.
		return {};
	const inspection::Verdict verdict = evaluate(exchange);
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
	if (!address)
		return refuse(Reason::upstream_failed,
			      text(target_.host, " has no address of the client's IP version"), exchange);
	aim_at(*address, exchange);
	if (failed_)
		return refuse(failure_.kind == ErrorKind::resource_exhausted ? Reason::overload
									     : Reason::upstream_failed,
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

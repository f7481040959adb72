// Forwards HTTP/1 requests one at a time, and writes each head from its parsed form.
//
// A pipelined request waits until the exchange before it is complete. The two directions of one exchange are
// independent, so `100 Continue` and early responses pass. After a 101, both are relayed unread.
#include "proxy/protocols/bridge.h"

#include "base/spelling.h"
#include "base/text.h"
#include "proxy/protocols/buffer.h"
#include "proxy/protocols/http1_reader.h"
#include "proxy/protocols/limits.h"

#include <algorithm>
#include <utility>

namespace neuwerk::proxy {

namespace {

using inspection::Reason;
using ReadStep = Http1Reader::Step;

constexpr unsigned switching_protocols = 101, continue_status = 100, first_final_status = 200,
		   first_error_status = 400, proxy_login_status = 407;

std::string_view phrase_of(unsigned status)
{
	switch (status) {
	case 400:
		return "Bad Request";
	case 408:
		return "Request Timeout";
	case 421:
		return "Misdirected Request";
	case 502:
		return "Bad Gateway";
	default:
		return "Forbidden";
	}
}

// Such a protocol would carry further requests, with any Host.
bool may_carry_requests(const std::string &upgrade)
{
	return upgrade.contains(',') || upgrade.starts_with("h2") || upgrade.starts_with("http") ||
	       upgrade.starts_with("tls");
}

// The server then answers in HTTP/1.1, as every client that offers an upgrade must expect.
void remove_upgrade(Fields &fields)
{
	const bool closes = fields.lists("connection", "close");
	for (const std::string_view name : {"upgrade", "http2-settings", "connection"})
		fields.remove(name);
	if (closes)
		fields.add("Connection", "close");
}

// The rules and the logs never see the credentials.
std::string serialized_for_parent(const Exchange &exchange, const ViaParent &parent)
{
	const std::string &target = exchange.resource.target;
	Head head{.method = exchange.request.method,
		  .target = parent.origin + (target == "*" ? "" : target),
		  .minor_version = exchange.request.minor_version};
	for (const auto &[name, value] : exchange.request.fields.all())
		head.fields.add(name, value);
	head.fields.remove("proxy-authorization");
	if (!parent.authorization.empty())
		head.fields.add("Proxy-Authorization", parent.authorization);
	return serialized(head);
}

std::string serialized_for_server(const Head &request, const Admission &admission)
{
	if (admission.replacements.empty())
		return serialized(request);
	const std::string *target = admission.replacement_of({target_field, request.target});
	Head head{.method = request.method,
		  .target = target ? *target : request.target,
		  .minor_version = request.minor_version};
	for (const inspection::Header &field : request.fields.all()) {
		const std::string *replacement = admission.replacement_of(field);
		head.fields.add(field.name, replacement ? *replacement : field.value);
	}
	return serialized(head);
}

class Http1Bridge final : public Bridge {
public:
	Http1Bridge(Transport &transport, RequestPolicy &policy, bool is_explicit)
	    : transport_(transport), policy_(policy), is_explicit_(is_explicit), waits_since_(transport.now())
	{
	}

	~Http1Bridge() override
	{
		policy_.complete(exchange_);
	}

	void receive(Side from, std::string_view bytes) override
	{
		if (!input_[from].empty()) {
			input_[from].append(bytes);
			return read_held(from);
		}
		read(from, bytes);
		input_[from].append(bytes);
	}

	void receive_end(Side from, End end) override
	{
		if (from == server_side)
			return end_server(end);
		if (end == End::reset)
			return reset();
		has_client_ended_ = true;
	}

	void advance() override
	{
		if (request_ == Stage::admission || !input_[client_side].empty())
			read_held(client_side);
		if (!has_client_ended_ || is_over_)
			return;
		if (request_ == Stage::head)
			finish(End::clean);
		else if (request_ == Stage::body || (request_ == Stage::done && input_[client_side].empty()))
			transport_.shut(server_side);
	}

	[[nodiscard]] bool wants_bytes(Side from) const override
	{
		return input_[from].size() < head_limit_bytes;
	}

	void recheck() override
	{
		if (response_ == Stage::idle)
			return;
		if (const auto refusal = policy_.recheck(exchange_))
			answer(*refusal);
	}

	void abort(const Refusal &refusal) override
	{
		exchange_.outcome.reason = refusal.reason;
		exchange_.outcome.is_refused = true;
		answer(refusal);
	}

	void sweep() override
	{
		for (Buffer &input : input_)
			input.trim();
		if (request_ != Stage::head)
			return;
		exchange_ = {};
		const Duration waited = transport_.now() - waits_since_;
		if (has_partial_head_ && waited > head_timeout)
			refuse(Reason::timeout, "the client did not complete the head of its request");
		else if (waited > (has_completed_exchange_ ? Duration(idle_timeout) : head_timeout))
			finish(End::clean);
	}

	[[nodiscard]] std::size_t held_bytes() const override
	{
		const EchoGuard *guard = exchange_.guard.get();
		return input_[client_side].size() + input_[server_side].size() +
		       (guard ? guard->withheld_bytes() + guard->memory_bytes() : 0);
	}

private:
	// A request goes from `head` to `done`. A response is `idle` until its request is admitted.
	enum class Stage { idle, head, admission, body, done };

	void read_held(Side from)
	{
		std::string_view rest = input_[from].view();
		read(from, rest);
		input_[from].consume(input_[from].size() - rest.size());
	}

	void read(Side from, std::string_view &input)
	{
		while (!is_over_ && (from == client_side ? read_request(input) : read_response(input))) {
		}
	}

	// This and the functions that it calls return whether the next stage can begin.
	bool read_request(std::string_view &input)
	{
		if (request_ == Stage::head)
			return read_request_head(input);
		if (request_ == Stage::admission)
			return admit(input);
		if (request_ == Stage::body)
			return read_body(client_side, input);
		if (is_upgraded_)
			relay(client_side, std::exchange(input, {}));
		return false;
	}

	void relay(Side from, std::string_view bytes)
	{
		exchange_.outcome.bytes_from[from] += bytes.size();
		if (from == client_side)
			return transport_.output(server_side).write(bytes);
		responses_.relay(bytes, transport_.output(client_side), exchange_.guard.get());
		end_at_secret();
	}

	// The client gets what came before the problem, and then sees that the response is incomplete.
	bool end_at_secret()
	{
		if (!exchange_.guard || !exchange_.guard->problem())
			return false;
		const auto &[reason, detail] = *exchange_.guard->problem();
		policy_.refuse(reason, detail, &exchange_);
		finish(End::reset);
		return true;
	}

	bool read_request_head(std::string_view &input)
	{
		const ReadStep step = requests_.read_head(input, exchange_.request);
		if (step == ReadStep::needs_more) {
			if (!input.empty() && !std::exchange(has_partial_head_, true))
				waits_since_ = transport_.now();
			return false;
		}
		if (step == ReadStep::failed)
			return refuse(Reason::bad_request, requests_.problem());
		Result<Resource> resource = resource_of(exchange_.request);
		if (!resource)
			return refuse(Reason::bad_request, resource.error().what);
		exchange_.resource = std::move(*resource);
		request_ = Stage::admission;
		const bool connects = exchange_.request.method == "CONNECT";
		if (connects && !is_explicit_)
			return refuse(Reason::bad_request,
				      "CONNECT is accepted only on the explicit proxy port");
		if (is_explicit_ && !connects && exchange_.resource.url_scheme.empty())
			return refuse(Reason::bad_request,
				      "this is a proxy port: send CONNECT or a whole URL");
		if (is_explicit_ && !connects)
			address_origin_server();
		return true;
	}

	void address_origin_server()
	{
		Head &request = exchange_.request;
		request.target = exchange_.resource.target;
		request.fields.remove("proxy-connection");
		request.fields.remove("proxy-authorization");
		if (!request.fields.find("host"))
			request.fields.add("Host", exchange_.resource.url_authority);
	}

	bool admit(std::string_view &input)
	{
		const Admission admission = policy_.admit(exchange_);
		if (admission.refusal)
			answer(*admission.refusal);
		if (admission.refusal || admission.is_pending)
			return false;
		if (exchange_.request.method == "CONNECT") {
			is_over_ = true;
			transport_.output(client_side).write("HTTP/1.1 200 Connection established\r\n\r\n");
			transport_.enter_tunnel(std::exchange(input, {}));
			return false;
		}
		Fields &fields = exchange_.request.fields;
		upgrade_ = lower(fields.find("upgrade").value_or(""));
		if (const std::size_t count = fields.count("upgrade");
		    count > 1 || (count == 1 && !may_upgrade())) {
			upgrade_.clear();
			remove_upgrade(fields);
		}
		if (exchange_.guard) // Compressed messages could not be searched.
			fields.remove("sec-websocket-extensions");
		has_parent_ = admission.via_parent.has_value();
		transport_.output(server_side)
			.write(admission.via_parent ? serialized_for_parent(exchange_, *admission.via_parent)
						    : serialized_for_server(exchange_.request, admission));
		request_ = Stage::body;
		response_ = Stage::head;
		return true;
	}

	bool may_upgrade()
	{
		return upgrade_ == "websocket" ||
		       (!may_carry_requests(upgrade_) && policy_.allows_upgrade(exchange_));
	}

	bool read_response(std::string_view &input)
	{
		if (response_ == Stage::head)
			return read_response_head(input);
		if (response_ == Stage::body)
			return read_body(server_side, input);
		const std::string_view bytes = std::exchange(input, {});
		if (is_upgraded_)
			relay(server_side, bytes);
		else if (!has_completed_exchange_ && response_ == Stage::idle && !bytes.empty() &&
			 !bytes.starts_with("HTTP/"))
			refuse(Reason::bad_response, "the server speaks first, so its protocol is not HTTP");
		else if (bytes.find_first_not_of("\r\n") != std::string_view::npos)
			finish(End::clean); // It answers no request. Servers send a 408 before they close.
		return false;
	}

	bool read_response_head(std::string_view &input)
	{
		Head &response = exchange_.response;
		const ReadStep step =
			responses_.read_head(input, response, exchange_.request.method == "HEAD");
		if (step != ReadStep::done)
			return step == ReadStep::failed && refuse(Reason::bad_response, responses_.problem());
		if (exchange_.guard)
			exchange_.guard->mask(response);
		const bool switches = response.status == switching_protocols;
		if (!switches && response.status < first_final_status) {
			// The rules have not seen the fields of an interim response.
			if (exchange_.needs_response)
				response.fields.clear();
			if (response.status == continue_status || !exchange_.needs_response)
				transport_.output(client_side).write(serialized(response));
			return true;
		}
		if (switches && (upgrade_.empty() || response.fields.count("upgrade") != 1 ||
				 lower(*response.fields.find("upgrade")) != upgrade_))
			return refuse(Reason::bad_response,
				      "the server switched to a protocol that was not offered");
		if (has_parent_ && response.status == proxy_login_status)
			return refuse(Reason::upstream_failed,
				      "the parent proxy answered 407: check proxy.parent.password");
		exchange_.has_response = true;
		if (const auto refusal = policy_.check_response(exchange_)) {
			answer(*refusal);
			return false;
		}
		transport_.output(client_side).write(serialized(response));
		exchange_.outcome.status = response.status;
		is_upgraded_ = switches;
		response_ = switches ? Stage::done : Stage::body;
		return true;
	}

	bool read_body(Side from, std::string_view &input)
	{
		Http1Reader &reader = from == client_side ? requests_ : responses_;
		std::string_view consumed = input;
		const ReadStep step = reader.read_body(input, transport_.output(opposite(from)),
						       from == server_side ? exchange_.guard.get() : nullptr);
		consumed.remove_suffix(input.size());
		exchange_.outcome.bytes_from[from] += consumed.size();
		if (from == client_side && exchange_.on_request_body)
			exchange_.on_request_body(consumed);
		if (step == ReadStep::failed && !end_at_secret())
			refuse(from == client_side ? Reason::bad_request : Reason::bad_response,
			       reader.problem());
		if (step != ReadStep::done)
			return false;
		(from == client_side ? request_ : response_) = Stage::done;
		if (request_ == Stage::done && response_ == Stage::done && !is_upgraded_)
			end_exchange();
		return true;
	}

	void end_exchange()
	{
		policy_.complete(exchange_);
		exchange_.outcome = {};
		if (!responses_.keeps_alive())
			return finish(End::clean);
		request_ = Stage::head;
		response_ = Stage::idle;
		exchange_.has_response = exchange_.needs_response = false;
		exchange_.selected.reset();
		exchange_.guard.reset();
		exchange_.request.method.clear();
		has_partial_head_ = false;
		has_completed_exchange_ = true;
		waits_since_ = transport_.now();
	}

	// The client sees what the server did. It may then repeat a request that crossed the server's close.
	void end_server(End end)
	{
		if (end != End::reset &&
		    (is_upgraded_ || (response_ == Stage::body && responses_.ends_with_connection())))
			responses_.release(transport_.output(client_side));
		if (is_upgraded_ && end != End::reset)
			transport_.shut(client_side);
		else if (response_ == Stage::head && is_explicit_ && !has_completed_exchange_)
			refuse(Reason::upstream_failed,
			       "the server closed the connection without a response");
		else if (end == End::reset && request_ == Stage::body &&
			 exchange_.outcome.status >= first_error_status)
			finish(End::cut); // The unread upload has caused the reset, which would hide the
					  // response.
		else if (is_upgraded_ || response_ == Stage::head || response_ == Stage::body)
			finish(end);
		else
			finish(End::clean);
	}

	bool refuse(Reason reason, std::string detail)
	{
		answer(policy_.refuse(reason, std::move(detail),
				      request_ == Stage::head ? nullptr : &exchange_));
		return false;
	}

	void answer(const Refusal &refusal)
	{
		if (!policy_.answers_refusals() || response_ == Stage::body || response_ == Stage::done)
			return reset();
		exchange_.outcome.status = refusal.status();
		const std::string body = refusal.body();
		transport_.output(client_side)
			.write(text("HTTP/1.1 ", refusal.status(), ' ', phrase_of(refusal.status()),
				    "\r\nContent-Type: text/plain; charset=utf-8\r\nCache-Control: no-store"
				    "\r\nConnection: close\r\nContent-Length: ",
				    body.size(), "\r\n\r\n", exchange_.request.method == "HEAD" ? "" : body));
		finish(End::clean);
	}

	void finish(End end)
	{
		is_over_ = true;
		transport_.finish(end);
	}

	void reset()
	{
		is_over_ = true;
		transport_.reset();
	}

	Transport &transport_;
	RequestPolicy &policy_;
	const bool is_explicit_;
	Http1Reader requests_{client_side}, responses_{server_side};
	Buffer input_[2];
	Exchange exchange_;
	Stage request_ = Stage::head, response_ = Stage::idle;
	std::string upgrade_; // what the server was offered, in lower case
	Instant waits_since_; // for the first byte of a head, or for its end
	bool has_partial_head_ = false, has_parent_ = false;
	bool is_upgraded_ = false, has_completed_exchange_ = false, has_client_ended_ = false,
	     is_over_ = false;
};

} // namespace

std::unique_ptr<Bridge> make_http1_bridge(Transport &transport, RequestPolicy &policy, bool is_explicit)
{
	return std::make_unique<Http1Bridge>(transport, policy, is_explicit);
}

} // namespace neuwerk::proxy

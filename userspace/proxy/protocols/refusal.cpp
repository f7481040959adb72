// Builds the response to a refused request.
#include "proxy/protocols/bridge.h"

#include "base/text.h"

namespace neuwerk::proxy {

unsigned Refusal::status() const
{
	using enum inspection::Reason;
	switch (reason) {
	case bad_request:
		return 400;
	case timeout:
		return 408;
	case host_mismatch:
		return 421;
	case no_ca:
	case no_secret:
	case secret_echoed:
	case bad_certificate:
	case client_certificate:
	case renegotiation:
	case bad_response:
	case upstream_failed:
	case overload:
		return 502;
	default:
		return 403;
	}
}

std::string Refusal::body() const
{
	const inspection::ReasonRow &row = inspection::row_of(reason);
	std::string out = text("Neuwerk refused this request: ", row.why, ".\nreason: ", row.name, '\n');
	if (!rule.empty())
		out += text("rule: ", rule, '\n');
	if (!detail.empty())
		out += text("detail: ", detail, '\n');
	return out;
}

} // namespace neuwerk::proxy

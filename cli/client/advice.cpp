// Chooses advice from the kind of error, the target and the token.
#include "client/advice.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "client/client.h"
#include "client/contexts.h"

namespace neuwerk::cli {

namespace {

std::string on_token(const Error &error, const std::string &token, std::int64_t now_s)
{
	if (token.empty())
		return "no token was sent: use --token-file, $NEUWERK_TOKEN, or `neuwerkctl context set`";
	const auto claims = read_claims(token);
	const std::string new_token =
		claims && claims->is_of_service_account
			? text("create a new one with `neuwerkctl token mint ", claims->sub, '`')
			: "create a new one with `neuwerkctl auth token mint` on the appliance";
	if (!claims)
		return text("the token is truncated or malformed; ", new_token);
	if (claims->end_s != 0 && claims->end_s < now_s)
		return text("the token of ", claims->sub, " expired at ", format_time(claims->end_s), "; ",
			    new_token);
	if (error.cause == ErrorCause::unknown_signing_key)
		return text("the token of ", claims->sub, " may be for another appliance; ", new_token);
	return text("the token of ", claims->sub, " was rejected; ", new_token);
}

std::string on_socket(const Error &error, const std::string &socket, bool has_neuwerkd)
{
	if (error.cause == ErrorCause::socket_forbidden)
		return "use sudo, or --server ADDRESS:8443 with a token";
	if (error.cause != ErrorCause::daemon_not_answering || socket != default_socket)
		return {};
	constexpr std::string_view elsewhere = "to reach another host, use --server ADDRESS:8443";
	return has_neuwerkd ? text("check `systemctl status neuwerkd`; ", elsewhere)
			    : text("it is not installed on this host; ", elsewhere);
}

} // namespace

std::string advice_on(const Error &error, const Target &asked, std::int64_t now_s, bool has_neuwerkd)
{
	if (error.cause == ErrorCause::no_leader)
		return "the cluster has no quorum: run `neuwerkctl cluster info` to see which nodes are "
		       "missing";
	if (!asked.socket.empty())
		return on_socket(error, asked.socket, has_neuwerkd);
	if (asked.server.empty())
		return {};
	if (error.kind == ErrorKind::unauthenticated && error.cause != ErrorCause::untrusted_certificate)
		return on_token(error, asked.token, now_s);
	if (error.kind == ErrorKind::forbidden)
		if (const auto claims = read_claims(asked.token); claims && !claims->is_of_admin)
			return text("the token of ", claims->sub, " is read-only");
	const std::string host = asked.server.substr(asked.server.rfind('/') + 1);
	const bool has_port = host.find(':', host.find(']') + 1) != std::string::npos; // npos + 1 is 0
	if (error.cause == ErrorCause::connect_failed && !has_port)
		return text("port 443 was used, but neuwerkd listens on 8443 by default: try --server ", host,
			    ":8443");
	return {};
}

} // namespace neuwerk::cli

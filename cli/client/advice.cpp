// What to do next when an appliance did not answer, or would not.
#include "client/advice.h"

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
	if (error.what.find("unknown jwt kid") != std::string::npos)
		return text("the token of ", claims->sub, " may be for another appliance; ", new_token);
	return text("the token of ", claims->sub, " was rejected; ", new_token);
}

std::string on_socket(const Error &error, const std::string &socket, bool has_neuwerkd)
{
	if (error.kind == ErrorKind::forbidden && error.what.starts_with("may not open "))
		return "use sudo, or --server ADDRESS:8443 with a token";
	const bool is_silent = error.what.starts_with("neuwerkd is not running") ||
			       error.what.starts_with("neuwerkd runs ") ||
			       error.what.starts_with("neuwerkd does not answer on ");
	if (!is_silent || socket != default_socket)
		return {};
	constexpr std::string_view elsewhere = "to reach another host, use --server ADDRESS:8443";
	return has_neuwerkd ? text("check `systemctl status neuwerkd`; ", elsewhere)
			    : text("it is not installed on this host; ", elsewhere);
}

} // namespace

std::string advice_on(const Error &error, const Target &asked, std::int64_t now_s, bool has_neuwerkd)
{
	if (error.kind == ErrorKind::unavailable && error.what.ends_with("leader unknown"))
		return "the cluster has no quorum: run `neuwerkctl cluster info` to see which nodes are "
		       "missing";
	if (!asked.socket.empty())
		return on_socket(error, asked.socket, has_neuwerkd);
	if (asked.server.empty())
		return {};
	if (error.kind == ErrorKind::unauthenticated && error.what.find("certificate") == std::string::npos)
		return on_token(error, asked.token, now_s);
	if (error.kind == ErrorKind::forbidden)
		if (const auto claims = read_claims(asked.token); claims && !claims->is_of_admin)
			return text("the token of ", claims->sub, " is read-only");
	const std::string host = asked.server.substr(asked.server.rfind('/') + 1);
	const bool has_port = host.find(':', host.find(']') + 1) != std::string::npos; // npos + 1 is 0
	if (error.what.starts_with("cannot connect to ") && !has_port)
		return text("port 443 was used, but neuwerkd listens on 8443 by default: try --server ", host,
			    ":8443");
	return {};
}

} // namespace neuwerk::cli

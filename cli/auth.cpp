// neuwerkctl auth: signing keys, and tokens for people, in the words of the reference (spec/http-api.md
// §10.1).
#include "base/node_endpoint.h"
#include "base/spelling.h"
#include "base/text.h"
#include "nouns.h"

#include <algorithm>
#include <cctype>

namespace neuwerk::cli {

namespace {

const std::string keys_path = "/api/v1/local/keys";

std::string_view status_of(const Json &key)
{
	return key["active"].truth() ? "Active" : "Retired";
}

std::string render_keys(const Json &answer, const Style &style)
{
	const Json::Array &keys = answer.items();
	if (style.format != Format::table)
		return structured_list(keys, style.format);
	std::string first, rest;
	for (const Json &key : keys) {
		const bool is_signing = key["signing"].truth();
		if (is_signing)
			first = text("active kid: ", key["kid"].text(), '\n');
		rest += text("kid: ", key["kid"].text(), " status: ", status_of(key),
			     " created: ", key["created_at"].text(), is_signing ? " signing\n" : "\n");
	}
	return first + rest;
}

std::string render_rotated(const Json &key, const Style &style)
{
	if (style.format != Format::table)
		return structured(key, style.format);
	return text("rotated key: ", key["kid"].text(), " (created ", key["created_at"].text(), ", status ",
		    status_of(key), ")\n");
}

Result<> retire(const Session &session)
{
	const std::string kid = session.words.get("KID");
	const auto answer =
		session.client().send_json("POST", text(keys_path, '/', percent_encoded(kid), "/retire"), {});
	if (!answer)
		return std::unexpected(answer.error());
	session.done("retired key: " + kid, Json::object({{"kid", kid}, {"active", false}}));
	return {};
}

std::vector<std::string> trimmed_list(const std::string &list)
{
	std::vector<std::string> parts;
	std::string part;
	for (const char c : list + ',') {
		if (c != ',' && c != ' ')
			part += c;
		if (c == ',' && !part.empty())
			parts.push_back(std::exchange(part, {}));
	}
	return parts;
}

// A misspelt role would make a token that may only read, and nobody would say so.
Result<> check_roles(const Words &words)
{
	const std::vector<std::string> known = {"admin", "readonly", "monitor", "cluster.view"};
	for (const std::string &role : trimmed_list(words.get("--roles"))) {
		const std::string near = nearest(role, known);
		if (std::ranges::find(known, lower(role)) == known.end() &&
		    !lower(role).starts_with("cache."))
			return fail(ErrorKind::invalid_argument,
				    text("--roles: '", role,
					 "' is not one of admin, readonly, monitor, cluster.view, cache.NAME",
					 near.empty() ? "" : text("; did you mean ", near, '?')));
	}
	return {};
}

// For whoever has a node's certificate and no account yet (spec/cluster.md §3.3).
constexpr const char *cluster_ttl = "1h";

Result<> mint(const Session &session)
{
	const Words &words = session.words;
	Json body = Json::object({{"sub", words.get("--sub")}});
	if (words.has("--ttl"))
		body.set("ttl", ttl_of(words));
	else if (words.has("--cluster-addr"))
		body.set("ttl", cluster_ttl);
	if (words.has("--kid"))
		body.set("kid", words.get("--kid"));
	if (words.has("--roles")) {
		Json::Array roles;
		for (std::string &role : trimmed_list(words.get("--roles")))
			roles.emplace_back(std::move(role));
		body.set("roles", roles);
	}
	if (!words.has("--roles"))
		session.note("this token is read-only, and sees no data about clients; see --roles");
	return session.send("POST", "/api/v1/local/tokens", body, [&](const Json &answer) {
		return session.is_table() ? answer["token"].text() + '\n'
					  : structured(answer, session.style.format);
	});
}

Result<> revoke_user_token(const Session &session)
{
	const std::string given = session.words.get("TOKEN");
	const Result<std::string> token = given == "-" ? read_token(session.world, given) : given;
	if (!token)
		return std::unexpected(token.error());
	return emit_event(session, "token.revoked", *token, "");
}

// Where any other command has --socket or --server. Keys lie sealed in the store of neuwerkd, not in a file
// that this program could open: --http-tls-dir means "this host" and asks the socket, as no target at all
// does.
Result<> check_target(const Words &words)
{
	const std::string cluster = words.get("--cluster-addr");
	if (cluster.empty())
		return words.has("--cluster-tls-dir")
			       ? fail(ErrorKind::invalid_argument, "--cluster-tls-dir needs --cluster-addr")
			       : Result<>{};
	if (words.has("--http-tls-dir"))
		return fail(ErrorKind::invalid_argument, "choose either cluster auth (--cluster-addr) or "
							 "local auth (--http-tls-dir), not both");
	if (!parse_node_endpoint(cluster))
		return fail(ErrorKind::invalid_argument,
			    "--cluster-addr must be a socket address in the form ip:port or name:port, got " +
				    cluster);
	return {};
}

} // namespace

std::vector<Handler> auth_handlers()
{
	return {
		{.words = "auth key list",
		 .run =
			 [](Session &session) {
				 return session.show(keys_path, [&](const Json &answer) {
					 return render_keys(answer, session.style);
				 });
			 },
		 .check = check_target,
		 .local = true},
		{.words = "auth key rotate",
		 .run =
			 [](Session &session) {
				 return session.send("POST", keys_path + "/rotate", {}, [&](const Json &key) {
					 return render_rotated(key, session.style);
				 });
			 },
		 .check = check_target,
		 .local = true},
		{.words = "auth key retire", .run = retire, .check = check_target, .local = true},
		{.words = "auth token mint",
		 .run = mint,
		 .check =
			 [](const Words &words) {
				 Result<> checked = check_target(words);
				 if (checked)
					 checked = check_roles(words);
				 return checked ? check_ttl(words) : checked;
			 },
		 .local = true},
		{.words = "auth token revoke", .run = revoke_user_token},
	};
}

} // namespace neuwerk::cli

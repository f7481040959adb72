// neuwerkctl integration: Kubernetes clusters whose pods and nodes a policy may name.
#include "base/spelling.h"
#include "base/text.h"
#include "client/client.h"
#include "nouns.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

const std::string integrations_path = "/api/v1/integrations", watches_path = "/api/v1/kubernetes/watches";

std::string path_of(const Session &session)
{
	return integrations_path + '/' + percent_encoded(session.words.get("NAME"));
}

// The secret and the CA come from files: a command line is seen by every user of the host.
Result<Json> fields_of(const Session &session)
{
	Json body = Json::object({{"api_server_url", session.words.get("--api-server-url")}});
	const std::string ca_file = session.words.get("--ca-file");
	const auto bytes = read_file(session.world, ca_file);
	if (!bytes)
		return std::unexpected(bytes.error());
	const auto ca = decoded(*bytes, ca_file);
	if (!ca)
		return std::unexpected(ca.error());
	if (ca->find("-----BEGIN CERTIFICATE-----") == std::string::npos)
		session.warn(text(ca_file, ": no certificate in PEM form"));
	const auto token = read_token(session.world, session.words.get("--token-file"));
	if (!token)
		return std::unexpected(token.error());
	body.set("ca_cert_pem", *ca);
	body.set("service_account_token", *token);
	return body;
}

Result<> create(const Session &session)
{
	auto body = fields_of(session);
	if (!body)
		return std::unexpected(body.error());
	body->set("name", session.words.get("NAME"));
	body->set("kind", "kubernetes");
	return session.send("POST", integrations_path, *body, as_object(session.style));
}

Result<> update(const Session &session)
{
	const auto body = fields_of(session);
	if (!body)
		return std::unexpected(body.error());
	return session.send("PUT", path_of(session), *body, as_object(session.style));
}

bool is_watched(const Session &session, const std::string &name)
{
	const auto watches = session.client().get(watches_path);
	return watches && std::ranges::any_of(watches->json.items(), [&](const Json &each) {
		       return lower(each["integration"].text()) == lower(name);
	       });
}

Result<> erase(const Session &session)
{
	const auto answer = session.client().send_json("DELETE", path_of(session), {});
	if (!answer)
		return std::unexpected(answer.error());
	const std::string name = session.words.get("NAME");
	if (is_watched(session, name))
		session.warn("the policy still uses this integration: its pods and nodes leave their groups "
			     "after the grace time, unless you create it again");
	session.done(text("deleted integration ", name), Json::object({{"name", name}, {"deleted", true}}));
	return {};
}

} // namespace

std::vector<Handler> integration_handlers()
{
	return {
		{.words = "integration list",
		 .run =
			 [](Session &session) {
				 return session.show(integrations_path,
						     as_list(session.style,
							     {{"NAME", "name"},
							      {"KIND", "kind"},
							      {"API SERVER", "api_server_url"},
							      {"TOKEN", "token_configured"},
							      {"TOKEN EXPIRES", "token_expires_at"},
							      {"CREATED", "created_at"},
							      {"ID", "id"}},
							     "no integrations"));
			 }},
		{.words = "integration status",
		 .run =
			 [](Session &session) {
				 return session.show(watches_path,
						     as_list(session.style,
							     {{"INTEGRATION", "integration"},
							      {"NAMESPACE", "namespace"},
							      {"STATE", "state"},
							      {"OBJECTS", "objects"},
							      {"TOKEN EXPIRES", "token_expires_at"},
							      {"MEMBERS EXPIRE", "members_expire_at"},
							      {"ERROR", "error"}},
							     "this node watches nothing"));
			 }},
		{.words = "integration get",
		 .run =
			 [](Session &session) {
				 return session.show(path_of(session), as_object(session.style));
			 }},
		{.words = "integration create", .run = create},
		{.words = "integration update", .run = update},
		{.words = "integration delete", .run = erase},
	};
}

} // namespace neuwerk::cli

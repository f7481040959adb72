// Defines neuwerkctl intercept-ca, which creates, imports, exports and rotates the CA of TLS interception.
#include "nouns.h"

#include "base/text.h"
#include "checked_write.h"

namespace neuwerk::cli {

namespace {

constexpr const char *ca_route = "/api/v1/settings/tls-intercept-ca";

Session::Render render_slots(const Session &session, bool lists_warnings)
{
	return [&session, lists_warnings](const Json &status) -> std::string {
		if (!session.is_table())
			return structured(status, session.style.format);
		if (!status["configured"].truth())
			return "no interception CA\n";
		Table table({"STATE", "SUBJECT", "EXPIRES", "SHA-256"});
		std::string warnings;
		for (const std::string state : {"active", "next", "previous"}) {
			const Json &ca = state == "active" ? status : status[state];
			if (ca.is_null())
				continue;
			table.add({state, ca["subject"].text(), ca["not_after"].text(),
				   ca["certificate_sha256"].text()});
			for (const Json &warning : ca["warnings"].items())
				warnings += text("warning (", state, "): ", warning.text(), '\n');
		}
		return text(table.text(), lists_warnings ? warnings : "");
	};
}

// Returns the entity tag that keeps the write from replacing a CA that is created meanwhile.
Result<std::string> refuse_replacing(const Session &session)
{
	if (session.words.has("--next") || session.words.has("--replace"))
		return "";
	const auto answer = NW_TRY(session.client().get(ca_route));
	if (!answer.json["configured"].truth())
		return answer.response.header("etag");
	return fail(ErrorKind::conflict, "there is a CA that clients may trust: use --next to rotate it, or "
					 "--replace to replace it at once");
}

std::string slot_route(const Session &session)
{
	return text(ca_route, session.words.has("--next") ? "/next" : "");
}

Result<std::string> read_pem(const Session &session, const std::string &path)
{
	const auto bytes = NW_TRY(read_file(session.world, path));
	if (auto pem = decoded(bytes, path); pem && pem->contains("-----BEGIN "))
		return pem;
	return fail(ErrorKind::invalid_argument,
		    text(path, " is not PEM: convert DER with `openssl x509 -inform der` or `openssl pkey "
			       "-inform der`, and PKCS#12 with `openssl pkcs12 -nodes`"));
}

// Removes the first private key from `pem`, and returns it.
std::string cut_private_key(std::string &pem)
{
	constexpr std::string_view mark = "PRIVATE KEY-----";
	const std::size_t head = pem.find(mark);
	if (head == std::string::npos)
		return "";
	const std::size_t begin = pem.rfind("-----BEGIN ", head), foot = pem.find(mark, head + 1);
	if (begin == std::string::npos || foot == std::string::npos)
		return "";
	std::string key = pem.substr(begin, foot + mark.size() - begin);
	pem.erase(begin, key.size());
	return key + '\n';
}

Result<> import_ca(const Session &session)
{
	const std::string path = session.words.get("FILE");
	auto certificates = NW_TRY(read_pem(session, path));
	Result<std::string> key = cut_private_key(certificates);
	if (session.words.has("--key"))
		key = read_pem(session, session.words.get("--key"));
	if (!key)
		return std::unexpected(key.error());
	if (key->empty())
		return fail(ErrorKind::invalid_argument,
			    path + " has no private key: name its file with --key");
	if (certificates.contains("-----BEGIN PKCS7"))
		return fail(ErrorKind::invalid_argument,
			    path + " is PKCS#7: convert it with `openssl pkcs7 -print_certs`");
	if (!certificates.contains("CERTIFICATE-----"))
		return fail(ErrorKind::invalid_argument,
			    path + " has no certificate: the key goes after --key");
	const auto etag = NW_TRY(refuse_replacing(session));
	// The response has the warnings as headers.
	return send_if_unchanged(session, etag, "PUT", slot_route(session),
				 Json::object({{"ca_cert_pem", certificates}, {"ca_key_pem", *key}}),
				 render_slots(session, false));
}

Result<> generate_ca(const Session &session)
{
	const auto etag = NW_TRY(refuse_replacing(session));
	return send_if_unchanged(session, etag, "POST", slot_route(session) + "/generate", Json(),
				 render_slots(session, true));
}

Result<> export_ca(const Session &session)
{
	const std::string only = session.words.get("--only");
	const std::string path = text(ca_route, "/bundle", only.empty() ? "" : "/", only);
	return session.client().get(path).transform([&](const Answer &answer) {
		const std::string &pem = answer.response.body;
		if (constexpr std::string_view mark = "-----BEGIN"; pem.find(mark) != pem.rfind(mark))
			session.note(
				"these are two certificates; for a trust store that takes one from a file, "
				"such as Java's, export each with --only");
		session.print(session.is_table()
				      ? pem
				      : structured(Json::object({{"pem", pem}}), session.style.format));
	});
}

Handler ca_step(const char *verb, const char *method, const char *suffix)
{
	return {.words = text("intercept-ca ", verb), .run = [method, suffix](Session &session) {
			return session.send(method, text(ca_route, suffix), Json(),
					    render_slots(session, true));
		}};
}

} // namespace

std::vector<Handler> intercept_ca_handlers()
{
	const auto check = [](const Words &words) -> Result<> {
		if (words.has("--next") && words.has("--replace"))
			return fail(ErrorKind::invalid_argument,
				    "--next and --replace are mutually exclusive");
		return {};
	};
	return {
		{.words = "intercept-ca show",
		 .run = [](Session &session) { return session.show(ca_route, render_slots(session, true)); }},
		{.words = "intercept-ca generate", .run = generate_ca, .check = check},
		{.words = "intercept-ca import", .run = import_ca, .check = check},
		{.words = "intercept-ca export", .run = export_ca},
		ca_step("activate", "POST", "/activate"),
		ca_step("rollback", "POST", "/rollback"),
		ca_step("retire", "DELETE", "/previous"),
		ca_step("cancel", "DELETE", "/next"),
		ca_step("delete", "DELETE", ""),
	};
}

} // namespace neuwerk::cli

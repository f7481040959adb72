// neuwerkctl cluster ca, plan: who signs the nodes' certificates, its replacement, and a plan that nobody can
// read.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

constexpr const char *without_missing = "without-missing"; // cluster/administration.h

Result<> administer(const Session &session, const std::string &verb, const std::string &argument,
		    const Session::Render &render)
{
	return session.send("POST", "/api/v1/cluster/administer/" + verb,
			    Json::object({{"argument", argument}}), render);
}

std::string render_rotation(const Json &rotation)
{
	if (rotation.is_null())
		return "";
	const bool is_trust = rotation["phase"].text() == "trust";
	std::string out = text("\nrotation   since ", rotation["started_at"].text(), " by ",
			       rotation["actor"].text(), ": ",
			       is_trust ? "1 of 2, every node has to trust the new CA"
					: "2 of 2, every node has to renew its certificate under the new CA",
			       '\n');
	for (const Json &node : rotation["missing"].items())
		out += text("waits for  ", node.text(), '\n');
	for (const Json &node : rotation["without"].items())
		out += text("without    ", node.text(), ", which rejoins with its bootstrap token\n");
	return out;
}

Session::Render render_ca(const Style &style)
{
	return [&style](const Json &answer) {
		if (style.format != Format::table)
			return structured(answer, style.format);
		Table table({"SHA-256", "SIGNS", "ENDS"});
		for (const Json &ca : answer["authorities"].items())
			table.add({ca["fingerprint"].text(), ca["signs"].truth() ? "yes" : "no",
				   ca["expires_at"].text()});
		return text(table.text(), render_rotation(answer["rotation"]));
	};
}

Result<> rotate(const Session &session)
{
	return administer(session, "ca-rotate", session.words.has("--without-missing") ? without_missing : "",
			  render_ca(session.style));
}

} // namespace

std::vector<Handler> cluster_ca_handlers()
{
	return {
		{.words = "cluster ca show",
		 .run =
			 [](Session &session) {
				 return administer(session, "ca-show", "", render_ca(session.style));
			 }},
		{.words = "cluster ca rotate", .run = rotate},
		{.words = "cluster plan clear",
		 .run =
			 [](Session &session) {
				 return administer(session, "plan-clear", "", [&](const Json &answer) {
					 return session.is_table() ? "cleared\n"
								   : structured(answer, session.style.format);
				 });
			 }},
	};
}

} // namespace neuwerk::cli

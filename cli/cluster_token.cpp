// neuwerkctl cluster token, cert: the secrets of newcomers, and this node's certificate.
#include "neuwerkd.h"
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

Result<> administer(const Session &session, const std::string &verb, const std::string &argument,
		    const Session::Render &render)
{
	return session.send("POST", "/api/v1/cluster/administer/" + verb,
			    Json::object({{"argument", argument}}), render);
}

std::string joined(const Json &names)
{
	std::string out;
	for (const Json &name : names.items())
		out += (out.empty() ? "" : ",") + name.text();
	return out.empty() ? "none" : out;
}

std::string yes_or_no(const Json &truth)
{
	return truth.truth() ? "yes" : "no";
}

std::string render_tokens(const Json &answer, const Style &style)
{
	if (style.format != Format::table)
		return structured_list(answer["tokens"].items(), style.format);
	if (answer["tokens"].items().empty())
		return "no tokens\n";
	Table table({"KID", "CURRENT", "VALID", "SEALED"});
	for (const Json &token : answer["tokens"].items())
		table.add({token["kid"].text(), yes_or_no(token["current"]), yes_or_no(token["valid"]),
			   yes_or_no(token["sealed"])});
	return table.text();
}

Result<> list(const Session &session)
{
	return administer(session, "token-list", "",
			  [&](const Json &answer) { return render_tokens(answer, session.style); });
}

Result<> reseal(const Session &session)
{
	return administer(session, "token-reseal", "", [&](const Json &answer) {
		if (!session.is_table())
			return structured(answer, session.style.format);
		return text("sealed: ", joined(answer["sealed"]), "\nkept: ", joined(answer["kept"]), '\n');
	});
}

Result<> drop(const Session &session)
{
	return administer(session, "token-drop", session.words.get("KID"), [&](const Json &answer) {
		if (!session.is_table())
			return structured(answer, session.style.format);
		return text("dropped: ", answer["dropped"].text(),
			    "\nit lets a machine join until you run `neuwerkctl cluster token remove ",
			    answer["dropped"].text(), "` on every node\n");
	});
}

} // namespace

std::vector<Handler> cluster_token_handlers()
{
	return {
		{.words = "cluster token create",
		 .run =
			 [](Session &session) {
				 std::vector<std::string> words{"token", "create", "--kid",
								session.words.get("--kid")};
				 if (session.words.has("--for-data-planes"))
					 words.insert(words.end(), {"--for-data-planes",
								    session.words.get("--for-data-planes")});
				 return become_neuwerkd(session, words);
			 },
		 .offline = true},
		{.words = "cluster token list", .run = list},
		{.words = "cluster token reseal", .run = reseal},
		{.words = "cluster token drop", .run = drop},
		{.words = "cluster token remove",
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(
					 session, {"token", "remove", "--kid", session.words.get("KID")});
			 },
		 .offline = true},
		{.words = "cluster cert renew",
		 .run =
			 [](Session &session) {
				 return administer(session, "cert-renew", "", as_object(session.style));
			 }},
	};
}

} // namespace neuwerk::cli

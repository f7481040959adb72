// neuwerkctl cluster: the nodes of a cluster, in the words of the reference (spec/http-api.md §10.1).
#include "nouns.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy_apply.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

// Ids are decimal numbers of up to 128 bits, kept as text: shorter is smaller.
bool is_smaller(const std::string &left, const std::string &right)
{
	return left.size() != right.size() ? left.size() < right.size() : left < right;
}

// Decimal, as the API shows it, or the UUID that people know.
bool is_node_id(const std::string &words)
{
	const bool is_decimal =
		words.size() <= 39 && words.find_first_not_of("0123456789") == std::string::npos;
	const bool is_uuid = words.size() == 36 && words[8] == '-' && words[13] == '-' && words[18] == '-' &&
			     words[23] == '-' &&
			     words.find_first_not_of("0123456789abcdefABCDEF-") == std::string::npos;
	return !words.empty() && (is_decimal || is_uuid);
}

std::vector<std::string> split(const std::string &list)
{
	std::vector<std::string> parts;
	std::size_t start = 0;
	while (start <= list.size()) {
		const std::size_t end = std::min(list.find(',', start), list.size());
		if (end > start)
			parts.push_back(list.substr(start, end - start));
		start = end + 1;
	}
	return parts;
}

std::string member_line(const Json &member)
{
	std::string line = text(member["node_id"].text(), " role=", member["role"].text(),
				" voter=", member["is_voter"].truth() ? "yes" : "no",
				" addr=", member["addr"].text(), " cloud=", member["cloud_status"].text());
	for (const auto &[key, label] : {std::pair{"auto_evict_reason", " auto_evict="},
					 {"drain_state", " drain="},
					 {"termination_event_id", " termination_event="}})
		if (!member[key].is_null())
			line += label + member[key].text();
	return line + '\n';
}

std::string voter_line(const Json &answer, const Style &style)
{
	if (style.format != Format::table)
		return structured(answer, style.format);
	std::vector<std::string> ids;
	for (const Json &id : answer["voters"].items())
		ids.push_back(id.text());
	std::ranges::sort(ids, is_smaller);
	std::string line = "voters: ";
	for (std::size_t i = 0; i < ids.size(); i++)
		line += (i == 0 ? "" : ",") + ids[i];
	return line + '\n';
}

// "503 Service Unavailable", as the reference prints a refusal.
std::string status_words(int status)
{
	for (const auto &[code, words] : {std::pair{400, "Bad Request"},
					  {401, "Unauthorized"},
					  {403, "Forbidden"},
					  {404, "Not Found"},
					  {500, "Internal Server Error"},
					  {502, "Bad Gateway"},
					  {503, "Service Unavailable"}})
		if (status == code)
			return text(code, ' ', words);
	return text(status);
}

Result<> ask(const Session &session, const Request &request, const Session::Render &render)
{
	const auto response = session.client().exchange(request);
	if (!response)
		return std::unexpected(response.error());
	if (response->status != 200) {
		const Error error = error_of(*response, request.method, request.path);
		return fail(error.kind,
			    text("cluster api status ", status_words(response->status), ": ", error.what),
			    error.cause);
	}
	const auto json = Json::parse(response->body);
	session.print(render(json ? *json : Json()));
	return {};
}

Result<> change(const Session &session, const char *method, const std::string &path, const Json &body)
{
	return ask(
		session,
		{.method = method, .path = path, .body = body.compact(), .content_type = "application/json"},
		[&](const Json &answer) { return voter_line(answer, session.style); });
}

Result<> list_members(const Session &session)
{
	return ask(session, {.path = "/api/v1/cluster/members"}, [&](const Json &answer) {
		Json::Array members = answer["members"].items();
		std::ranges::sort(members, [](const Json &left, const Json &right) {
			return is_smaller(left["node_id"].text(), right["node_id"].text());
		});
		if (!session.is_table())
			return structured_list(members, session.style.format);
		std::string out;
		for (const Json &member : members)
			out += member_line(member);
		return out;
	});
}

// A running member can still export its history. Without a terminal, this only warns.
Result<> offer_export(const Session &session)
{
	const auto info = session.client().get("/api/v1/cluster/info");
	const std::string id = lower(session.words.get("NODE_ID"));
	for (const Json &node : info ? info->json["nodes"].items() : Json::Array()) {
		if (!node["connected"].truth() || (id != node["node_id"].text() &&
						   id != node["uuid"].text() && id != node["raft_id"].text()))
			continue;
		session.warn(text("the history of ", node["name"].is_null() ? id : node["name"].text(),
				  " leaves the cluster with it; to save it, run there: neuwerkctl history "
				  "--local --csv --limit 1000000 >history.csv"));
		if (is_at_terminal(session) && !session.words.has("--force") &&
		    !is_yes(ask_terminal("Remove the node now? [y/N] ").value_or("y")))
			return fail(ErrorKind::invalid_argument, "not removed, nothing changed");
	}
	return {};
}

Result<> remove_member(const Session &session)
{
	if (auto agreed = offer_export(session); !agreed)
		return agreed;
	return change(session, "POST",
		      text("/api/v1/cluster/members/", session.words.get("NODE_ID"), "/remove"),
		      Json::object({{"force", session.words.has("--force")}}));
}

Result<> set_voters(const Session &session)
{
	Json::Array ids;
	for (const std::string &id : split(session.words.get("--ids")))
		ids.emplace_back(id);
	return change(session, "PUT", "/api/v1/cluster/members/voters",
		      Json::object({{"ids", ids}, {"force", session.words.has("--force")}}));
}

// Without --http-addr the context, or the socket of this host, is asked as by every other command.
Result<> check_target(const Words &words)
{
	if (!words.has("--http-addr"))
		return {};
	if (!words.has("--token"))
		return fail(ErrorKind::invalid_argument, "missing --token");
	if (const auto endpoint = parse_endpoint(words.get("--http-addr")); !endpoint)
		return fail(ErrorKind::invalid_argument,
			    text("--http-addr must be a socket address in the form ip:port, got ",
				 words.get("--http-addr")));
	return {};
}

Result<> check_removal(const Words &words)
{
	if (const std::string id = words.get("NODE_ID"); !is_node_id(id))
		return fail(ErrorKind::invalid_argument, "<node-id> must be a numeric node id, got " + id);
	return check_target(words);
}

Result<> check_voters(const Words &words)
{
	const auto ids = split(words.get("--ids"));
	if (ids.empty())
		return fail(ErrorKind::invalid_argument, "--ids must not be empty");
	for (const std::string &id : ids)
		if (!is_node_id(id))
			return fail(ErrorKind::invalid_argument, "--ids: not a numeric node id: " + id);
	return check_target(words);
}

} // namespace

std::vector<Handler> cluster_handlers()
{
	return {
		{.words = "cluster members list",
		 .run = list_members,
		 .check = [](const Words &words) -> Result<> {
			 if (words.has("--force"))
				 return fail(ErrorKind::invalid_argument,
					     "--force is only valid for mutating cluster commands");
			 return check_target(words);
		 }},
		{.words = "cluster members remove", .run = remove_member, .check = check_removal},
		{.words = "cluster voters set", .run = set_voters, .check = check_voters},
	};
}

} // namespace neuwerk::cli

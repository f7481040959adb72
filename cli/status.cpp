// neuwerkctl status, ready: is this node well, and what does it enforce?
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

std::string poller_line(const Json &status)
{
	const Json &poller = status["dataplane"];
	if (poller.is_null() && status["ports"].is_array() && status["ports"].items().empty())
		return "none: this node has no data ports";
	if (poller.is_null())
		return "does not answer: established flows continue, new ones are dropped";
	std::string line =
		text("pid ", poller["pid"].number(), ", ", poller["active_flows"].number(), " flows");
	if (poller["adopted_flows"].number() > 0)
		line += text(" (", poller["adopted_flows"].number(), " adopted at startup)");
	if (poller["unresolved_next_hops"].number() > 0)
		line += text(", ", poller["unresolved_next_hops"].number(), " unresolved next hops");
	const Json &admission = poller["admission"];
	for (const auto &[list, name, lead] :
	     {std::tuple{"sources", "address", "; top source "}, {"groups", "group_name", ", top group "}})
		if (const auto &top = admission[list].items(); !top.empty())
			line += text(lead, top.front()[name].text(), " (", top.front()["flows"].number(),
				     ')');
	return line;
}

std::string policy_line(const Json &status)
{
	const std::uint64_t revision = status["revision"].number();
	const std::uint64_t enforced = status["enforced_revision"].number();
	if (status["generation"].number() == 0)
		return "none: everything is dropped";
	std::string line = text("generation ", status["generation"].number());
	if (enforced != 0)
		line += text(", revision ", enforced);
	line += text(" (", status["policy_source"].text(), ')');
	if (revision > enforced)
		line += text("; revision ", revision, " is committed, but not enforced yet");
	return line;
}

// What is not ok on a node that is ready only shows.
std::string check_table(const Json &checks, bool is_ready)
{
	Table table({"CHECK", "STATE", "DETAIL"});
	for (const Json &check : checks.items()) {
		const char *passed = check["warning"].truth() ? "warns" : "ok";
		const char *failed = is_ready ? "warns" : "FAILS";
		table.add({check["name"].text(), check["ok"].truth() ? passed : failed,
			   check["detail"].text()});
	}
	return table.text();
}

std::string failing(const Json &checks)
{
	std::string names;
	for (const Json &check : checks.items())
		if (!check["ok"].truth())
			names += text(names.empty() ? "" : ", ", check["name"].text());
	return names;
}

// Not ready is an answer of its own: 503 with the checks, as long as there are any.
Result<Answer> ask_checks(const Session &session, const std::string &path)
{
	auto answer = session.client().send({.path = path, .accept_status = 503});
	if (answer && answer->json["checks"].is_null())
		return std::unexpected(error_of(answer->response, "GET", path));
	return answer;
}

// Scripts ask for the exit code.
Result<> show_ready(const Session &session)
{
	const auto answer =
		ask_checks(session, session.words.has("--dataplane") ? "/ready/dataplane" : "/ready");
	if (!answer)
		return std::unexpected(answer.error());
	const bool is_ready = answer->json["ready"].truth();
	if (session.is_table())
		session.print((is_ready ? green("ready", session.style) : red("NOT READY", session.style)) +
			      "\n" + check_table(answer->json["checks"], is_ready));
	else
		session.print(structured(answer->json, session.style.format));
	if (is_ready)
		return {};
	return fail(ErrorKind::unavailable,
		    text("the appliance is not ready: ", failing(answer->json["checks"])));
}

// While neuwerkd starts, or has no records, only the checks answer: they say what packets meet meanwhile.
Result<> show_status(const Session &session)
{
	const auto shown = session.show_watched(
		"/api/v1/status", [&](const Json &status) { return render_status(status, session.style); });
	if (shown || shown.error().kind != ErrorKind::unavailable || !session.is_table())
		return shown;
	if (const auto answer = ask_checks(session, "/ready"))
		session.print(text("neuwerkd: ", red("NOT READY", session.style), "\n\n",
				   check_table(answer->json["checks"], false)));
	return shown;
}

} // namespace

std::string render_status(const Json &status, const Style &style)
{
	if (style.format != Format::table)
		return structured(status, style.format);
	std::string out =
		text("neuwerkd ", status["version"].text(), " (pid ", status["pid"].number(),
		     "): ", status["ready"].truth() ? green("ready", style) : red("NOT READY", style), '\n');
	out += "policy  " + policy_line(status) + '\n';
	out += text("snat    ", status["snat"].text(), '\n');
	const char *lead = "ports   ";
	for (const Json &port : status["ports"].items()) {
		out += text(lead, port["interface"].text(), ' ', port["side"].text(),
			    port["mtu"].number() == 0 ? ", missing" : text(", mtu ", port["mtu"].number()),
			    '\n');
		lead = "        ";
	}
	if (!status["mode"].text().empty())
		out += text("mode    ", status["mode"].text(), ": ", status["mode_reason"].text(), '\n');
	out += text("poller  ", poller_line(status), "\n\n");
	return out + check_table(status["checks"], status["ready"].truth());
}

std::vector<Handler> status_handlers()
{
	return {
		{.words = "status", .run = show_status},
		{.words = "ready", .run = show_ready},
	};
}

} // namespace neuwerk::cli

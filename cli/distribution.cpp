// Implements `neuwerkctl nodes` and `config push`, which manage data planes and distribute policies to them.
#include "base/text.h"
#include "nouns.h"
#include "policy_apply.h"
#include "policy_document.h"

#include <algorithm>
#include <utility>

namespace neuwerk::cli {

namespace {

constexpr int push_timeout_s = 30;     // without progress, outside a roll-out
constexpr int restart_timeout_s = 900; // for a control plane that stops answering during a roll-out
const std::string config_route = "/api/v1/config";
const Headers answer_at_once = {{"Prefer", "wait=0"}}; // The command itself follows the delivery.

std::string node_remarks(const Json &nodes)
{
	Json::Array warnings;
	std::string revoked;
	for (const Json &node : nodes.items()) {
		if (node["revoked"].truth())
			revoked += node["node_id"].text() + " is revoked\n";
		for (const Json &warning : node["warnings"].items())
			warnings.emplace_back(text(node["node_id"].text(), ": ", warning["message"].text()));
	}
	return revoked + warnings_text(warnings);
}

std::string render_nodes(const Json &nodes, const Style &style)
{
	Json::Array rows = nodes.items();
	for (Json &row : rows)
		if (style.format == Format::table && row["status"].text() == "stale")
			row.set("config_version", text("unknown (last ", row["config_version"].text(), ')'));
		else if (style.format == Format::table && row["delivery"].text() == "pending")
			row.set("config_version", text("changing (last ", row["config_version"].text(), ')'));
	std::vector<Column> columns{
		{"NODE", "node_id"},    {"HOST", "hostname"},         {"STATUS", "status"},
		{"RELEASE", "version"}, {"POLICY", "config_version"}, {"DRAINING", "draining"},
		{"VIA", "via"},         {"BEHIND BECAUSE", "why"}};
	if (std::ranges::any_of(rows, [](const Json &row) { return !row["instance_id"].is_null(); }))
		columns.insert(columns.begin() + 2, {"INSTANCE", "instance_id"});
	return listed(rows, columns, "no data plane has connected", style) +
	       (style.format == Format::table ? node_remarks(nodes) : "");
}

Result<> watch_nodes(const Session &session)
{
	do {
		const auto answer = NW_TRY(session.client().get("/cluster/nodes"));
		session.redraw(render_nodes(answer.json, session.style));
	} while (session.world.pause(Session::watch_pause));
	return {};
}

Result<> direct_node(const Session &session, const std::string &state)
{
	const std::string node = session.words.get("NODE");
	const bool holds = !session.words.has("--undo");
	return session.client()
		.send({holds ? "PUT" : "DELETE", text("/api/v1/nodes/", percent_encoded(node), '/', state)})
		.transform([&](const Answer &answer) {
			session.warn_of(answer.response);
			session.done(text(node, holds ? " is " : " is not ", state),
				     Json::object({{"node_id", node}, {state, holds}}));
		});
}

Result<> forget_nodes(const Session &session)
{
	Json::Array ids;
	if (session.words.has("NODE")) {
		ids.emplace_back(session.words.get("NODE"));
	} else {
		const auto nodes = NW_TRY(session.client().get("/cluster/nodes"));
		for (const Json &node : nodes.json.items())
			if (node["status"].text() == "stale")
				ids.push_back(node["node_id"]);
	}
	for (const Json &id : ids) {
		NW_TRY(session.client().send({"DELETE", "/api/v1/nodes/" + percent_encoded(id.text())}));
		if (session.is_table())
			session.print(id.text() + " is forgotten\n");
	}
	if (ids.empty() || !session.is_table())
		session.done("no data plane is stale", Json::object({{"forgotten", ids}}));
	return {};
}

std::string progress_line(const Json &progress)
{
	const Json &nodes = progress["nodes"], &rollout = progress["rollout"];
	std::string line = text("revision ", progress["version"].text(), ": ", nodes["applied"].text(),
				" of ", nodes["total"].text(), " data planes");
	if (!rollout.is_null())
		line += text("; stage ", rollout["stage"].text(), " of ", rollout["stages"].text());
	for (const std::string &more : {rollout["waiting"].text(), progress["incomplete"].text()})
		line += more.empty() ? "" : "; " + more;
	return line + '\n';
}

std::string render_missing(const Json &progress, const Style &style)
{
	if (style.format != Format::table)
		return structured(progress, style.format);
	std::string out = warnings_text(progress["warnings"]);
	if (!progress["missing"].items().empty())
		out += listed(
			progress["missing"],
			{{"NOT ON", "node_id"}, {"HOST", "hostname"}, {"STATE", "delivery"}, {"WHY", "why"}},
			"", style);
	return out;
}

// Waits until no delivery is pending. A short outage of the control plane does not end the wait.
Result<Json> await_push(const Session &session, std::uint64_t version)
{
	std::string shown;
	bool is_staged = session.words.has("--canary") || session.words.has("--waves");
	const auto show = [&](const std::string &line) {
		const bool has_changed = std::exchange(shown, line) != line;
		if (has_changed && session.is_table())
			session.print(line);
		return has_changed;
	};
	for (int quiet_s = 0;; quiet_s++) {
		auto progress =
			session.client().get(config_route + "/progress").transform([](Answer &&answer) {
				return std::move(answer.json);
			});
		if (progress && (*progress)["version"].number() > version)
			return fail(ErrorKind::conflict,
				    text("revision ", (*progress)["version"].text(), " (",
					 (*progress)["source"].text(),
					 ") has replaced it: ", (*progress)["message"].text()));
		if (progress && (*progress)["version"].number() == version) {
			const bool has_changed = show(progress_line(*progress));
			is_staged = !(*progress)["rollout"].is_null();
			if (!is_staged && (*progress)["nodes"]["pending"].number() == 0 &&
			    (*progress)["incomplete"].is_null())
				return progress;
			quiet_s = has_changed || (is_staged && !(*progress)["rollout"]["blocked"].truth())
					  ? 0
					  : quiet_s;
		} else if (progress) {
			progress = fail(ErrorKind::unavailable,
					text("this member has not received revision ", version, " yet"));
		}
		const bool awaits_restart = !progress && is_staged &&
					    progress.error().kind != ErrorKind::unauthenticated &&
					    progress.error().kind != ErrorKind::forbidden;
		if (awaits_restart && quiet_s == push_timeout_s)
			show("the control plane does not answer; the roll-out continues when it is back\n");
		if (quiet_s >= (awaits_restart ? restart_timeout_s : push_timeout_s) ||
		    !session.world.pause(std::chrono::seconds(1)))
			return progress;
	}
}

Result<> follow_push(const Session &session, const Answer &written)
{
	const std::uint64_t version = written.json["Version"].number();
	if (session.is_table()) {
		for (const Json &change : written.json["Changes"].items())
			session.print(change.text() + '\n');
		session.print(warnings_text(outcome_of(written.response)["warnings"]));
	}
	if (session.words.has("--no-wait") || session.words.has("--confirm")) {
		session.done(text("revision ", version, " is written: see `neuwerkctl config progress`",
				  session.words.has("--confirm") ? ", then `neuwerkctl policy confirm`" : ""),
			     written.json);
		return {};
	}
	const auto progress = NW_TRY(await_push(session, version));
	session.print(render_missing(progress, session.style));
	const Json &nodes = progress["nodes"];
	if (!progress["rollout"].is_null())
		return fail(ErrorKind::conflict,
			    text("the roll-out of revision ", version,
				 " keeps waiting: ", progress["rollout"]["waiting"].text(),
				 "; run `neuwerkctl config promote` to continue anyway, or `neuwerkctl "
				 "config rollback`"));
	if (nodes["applied"].number() == nodes["total"].number() && progress["incomplete"].is_null())
		return {};
	return fail(ErrorKind::conflict,
		    text("revision ", version, " is committed, but not every data plane has it",
			 nodes["stale"].number() == 0
				 ? ""
				 : "; a stale node gets it when it reconnects, and `neuwerkctl nodes forget` "
				   "removes one that is gone"));
}

Result<> post_and_follow(const Session &session, const std::string &path)
{
	const auto written = NW_TRY(session.client().send(
		{.method = "POST", .path = path, .headers = answer_at_once, .patience = policy_patience}));
	return follow_push(session, written);
}

Result<std::string> push_path(const Words &words)
{
	Query query(config_route);
	// An empty variable of a script must not turn a roll-out into a push to all.
	for (const std::string key : {"canary", "waves"})
		for (const std::string &value : words.all("--" + key)) {
			if (value.empty())
				return fail(ErrorKind::invalid_argument, text("--", key, ": empty"));
			query.add(key, value);
		}
	for (const std::string key : {"soak", "timeout", "confirm"})
		for (const std::string &value : words.all("--" + key)) {
			const auto duration_s = parse_duration_s(value);
			if (!duration_s)
				return fail(ErrorKind::invalid_argument,
					    text("--", key, ": ", duration_s.error().what));
			query.add(key, text(*duration_s));
		}
	query.add("max_failures", words.get("--max-failures")).add("max_denied", words.get("--max-denied"));
	return query.add("message", words.get("--message")).path();
}

Result<> push_document(const Session &session)
{
	const auto document = NW_TRY(read_document(session));
	NW_TRY(settle(session, document, ask_terminal));
	const auto written =
		NW_TRY(send_document(session, document, "POST", *push_path(session.words), answer_at_once));
	return follow_push(session, written);
}

Result<> push_back(const Session &session)
{
	if (session.words.has("--overrule"))
		return session.client()
			.send({"POST", config_route + "/overrule"})
			.transform([&](const Answer &) {
				session.done(
					"data planes with a newer revision will accept the current policy",
					Json::object({{"overruled", true}}));
			});
	const std::string path =
		Query(config_route + "/rollback").add("revision", session.words.get("REVISION")).path();
	NW_TRY(confirm_edit(session, ask_terminal));
	return post_and_follow(session, path);
}

Result<> promote_stage(const Session &session)
{
	return session.client().send({"POST", config_route + "/promote"}).transform([&](const Answer &) {
		session.done("the stage is passed: see `neuwerkctl config progress`",
			     Json::object({{"promoted", true}}));
	});
}

} // namespace

std::vector<Handler> nodes_handlers()
{
	return {
		{.words = "nodes list",
		 .run =
			 [](Session &session) {
				 return session.show("/cluster/nodes", [&](const Json &nodes) {
					 return render_nodes(nodes, session.style);
				 });
			 }},
		{.words = "nodes watch", .run = watch_nodes},
		{.words = "nodes drain",
		 .run = [](Session &session) { return direct_node(session, "drained"); }},
		{.words = "nodes revoke",
		 .run = [](Session &session) { return direct_node(session, "revoked"); }},
		{.words = "nodes forget",
		 .run = forget_nodes,
		 .check =
			 [](const Words &words) {
				 return words.has("--stale") == words.has("NODE")
						? fail(ErrorKind::invalid_argument,
						       "specify either NODE or --stale")
						: Result<>();
			 }},
		{.words = "nodes adopt",
		 .run = [](Session &session) { return post_and_follow(session, config_route + "/adopt"); }},
	};
}

std::vector<Handler> config_push_handlers()
{
	const auto show_progress = [](Session &session) {
		return session.show_watched(config_route + "/progress", [&](const Json &progress) {
			return (session.is_table() ? progress_line(progress) : "") +
			       render_missing(progress, session.style);
		});
	};
	const auto check_rollback = [](const Words &words) {
		return words.has("--overrule") && words.has("REVISION")
			       ? fail(ErrorKind::invalid_argument, "--overrule takes no REVISION")
			       : Result<>();
	};
	return {
		{.words = "config push",
		 .run = push_document,
		 .check =
			 [](const Words &words) {
				 return push_path(words).transform([](const std::string &) {});
			 }},
		{.words = "config progress", .run = show_progress},
		{.words = "config promote", .run = promote_stage},
		{.words = "config hash",
		 .run =
			 [](Session &session) {
				 return session.show(config_route + "/hash", as_object(session.style));
			 }},
		{.words = "config rollback", .run = push_back, .check = check_rollback},
	};
}

} // namespace neuwerk::cli

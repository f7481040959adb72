// Implements `neuwerkctl drain`, which takes the connected node out of a load balancer.
#include "base/text.h"
#include "nouns.h"

#include <utility>

namespace neuwerk::cli {

namespace {

constexpr const char *drain_path = "/api/v1/node/drain";
constexpr std::uint64_t default_drain_timeout_s = 300;
constexpr std::chrono::seconds drain_poll_pause{1};

// The option has its own key, because the global --wait waits for the members of a leaderless cluster.
bool waits_for_flows(const Words &words)
{
	return words.has("wait-for-flows") || words.has("--wait");
}

Result<std::uint64_t> drain_timeout_s(const Words &words)
{
	return words.has("--timeout") ? parse_duration_s(words.get("--timeout"), 1) : default_drain_timeout_s;
}

Result<> check_drain_options(const Words &words)
{
	if (words.has("--undo") && (waits_for_flows(words) || words.has("--status")))
		return fail(ErrorKind::invalid_argument, "--undo cannot be combined with --wait or --status");
	if (words.has("--timeout") && !waits_for_flows(words))
		return fail(ErrorKind::invalid_argument, "--timeout needs --wait");
	return drain_timeout_s(words).transform([](std::uint64_t) {});
}

std::string open_flows_text(const Json &drain)
{
	if (drain["open_flows"].is_null())
		return "the open flows are unknown, because the poller or the proxy does not answer";
	const std::uint64_t count = drain["open_flows"].number();
	std::string line = text(drain["open_flows_capped"].truth() ? "at least " : "", count,
				count == 1 ? " flow is open" : " flows are open");
	if (const std::uint64_t left_s = drain["delay_left_secs"].number(); left_s > 0)
		line += text(", and the balancer may send new ones for ", left_s, " s");
	return line;
}

std::string drain_line(const Json &drain)
{
	if (!drain["drained"].truth())
		return "not drained";
	return drain["finished"].truth() ? "drained: all flows have ended"
					 : "draining: " + open_flows_text(drain);
}

// Returns the last state. Pauses count as well as the clock, so a clock that is set back does not extend the
// wait.
Result<Json> await_drain(const Session &session, Json drain)
{
	const std::uint64_t timeout_s = drain_timeout_s(session.words).value_or(0);
	const std::int64_t start_s = session.world.now_s();
	std::string shown;
	for (std::uint64_t pause_count = 0; drain["drained"].truth() && !drain["finished"].truth();
	     pause_count++) {
		if (const std::string line = drain_line(drain); std::exchange(shown, line) != line)
			session.note(line);
		if (pause_count >= timeout_s ||
		    std::cmp_greater(session.world.now_s() - start_s, timeout_s) ||
		    !session.world.pause(drain_poll_pause))
			break;
		auto answer = NW_TRY(session.client().get(drain_path));
		drain = std::move(answer.json);
	}
	return drain;
}

// A script must not go on if the node is not in the state that it asked for.
Result<> drain_outcome(const Words &words, const Json &drain)
{
	if (words.has("--undo") && drain["drained"].truth())
		return fail(ErrorKind::conflict,
			    drain["reasons"].text().ends_with("stop")
				    ? "the node is still drained, because neuwerkd is stopping"
				    : "the node is still drained: run `neuwerkctl nodes drain --undo NODE` "
				      "on its "
				      "control plane");
	if (!waits_for_flows(words) || drain["finished"].truth())
		return {};
	if (!drain["drained"].truth())
		return fail(ErrorKind::conflict, "the node is not drained, so its flows will not end");
	return fail(ErrorKind::unavailable,
		    text("timed out: ", open_flows_text(drain), "; the node stays drained"));
}

Result<> run_drain(const Session &session)
{
	const Words &words = session.words;
	const char *method = words.has("--status") ? "GET" : words.has("--undo") ? "DELETE" : "PUT";
	const auto answer = NW_TRY(session.client().send({.method = method, .path = drain_path}));
	for (const Json &warning : answer.json["warnings"].items())
		session.warn(warning.text());
	const Result<Json> drain = waits_for_flows(words) ? await_drain(session, answer.json) : answer.json;
	if (!drain)
		return std::unexpected(drain.error());
	session.print(session.is_table() ? drain_line(*drain) + '\n'
					 : structured(*drain, session.style.format));
	return drain_outcome(words, *drain);
}

} // namespace

std::vector<Handler> drain_handlers()
{
	return {{.words = "drain", .run = run_drain, .check = check_drain_options}};
}

} // namespace neuwerk::cli

// One run of neuwerkctl, from its words to its exit code.
#include "session/session.h"

#include "base/printable.h"
#include "base/error_codes.h"
#include "base/text.h"
#include "client/client.h"
#include "client/hop_transport.h"
#include "client/stale_reads.h"
#include "client/repeating_transport.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

Style style_of(const Words &words, const World &world)
{
	Style style;
	const std::string format = words.get("format");
	if (format == "json")
		style.format = Format::json;
	if (format == "yaml")
		style.format = Format::yaml;
	if (format == "jsonl")
		style.format = Format::jsonl;
	style.color = world.is_out_terminal && world.variable("NO_COLOR").value_or("").empty();
	return style;
}

bool reads_standard_input(const Command &command, const Words &words)
{
	return std::ranges::any_of(command.options, [&](const Option &option) {
		return option.name != "--output" && words.get(option.long_name()) == "-";
	});
}

// The API token of the command line; empty if it has none.
Result<std::string> given_token(const Command &command, const Words &words, World &world)
{
	if (!words.has("api-token-file"))
		return words.get("--token");
	if (words.has("--token"))
		return fail(ErrorKind::invalid_argument, "--token and --token-file are mutually exclusive");
	const std::string path = words.get("api-token-file");
	if (path == "-" && reads_standard_input(command, words))
		return fail(ErrorKind::invalid_argument,
			    "--token-file -: the command also reads standard input: put the token in a file");
	return read_token(world, path);
}

Result<Target> target_of(const Command &command, const Words &words, World &world)
{
	if (words.has("--cluster-addr")) {
		const std::string tls = words.get("--cluster-tls-dir");
		return Target{.cluster = words.get("--cluster-addr"),
			      .cluster_tls = tls.empty() ? default_cluster_tls : tls};
	}
	const auto token = given_token(command, words, world);
	if (!token)
		return std::unexpected(token.error());
	Wanted wanted{.socket = words.get("--socket"),
		      .server = words.get("--server"),
		      .token = *token,
		      .ca = words.get("--ca"),
		      .context = words.get("--context")};
	if (words.has("--http-addr"))
		wanted.server = words.get("--http-addr");
	Contexts contexts;
	if (const auto path =
		    contexts_path(world.variable)) { // a service without a home has no contexts either
		auto read = read_contexts(*world.files, *path);
		if (!read)
			return std::unexpected(read.error());
		contexts = std::move(*read);
	}
	auto target = choose_target(wanted, contexts, world.variable);
	const bool is_asked_for = !wanted.server.empty() || !wanted.context.empty();
	if (target && command.handler.local && !target->server.empty() && !is_asked_for)
		return Target{.socket = default_socket};
	return target;
}

// A message may quote a file or an answer, and may have several lines.
std::string message_line(std::string_view message)
{
	return printable(message, Escape::controls_but_layout) + '\n';
}

// Escapes everything but the colours of our own tables: ESC [, one or two digits, m.
std::string for_terminal(std::string_view output, bool has_color)
{
	std::string shown;
	std::size_t done = 0;
	for (std::size_t at = output.find("\x1b["); has_color && at != output.npos;
	     at = output.find("\x1b[", at + 1)) {
		const std::size_t end = output.find_first_not_of("0123456789", at + 2);
		if (end == output.npos || end > at + 4 || output[end] != 'm')
			continue;
		shown += printable(output.substr(done, at - done), Escape::controls_but_layout);
		shown += output.substr(at, end + 1 - at);
		done = end + 1;
	}
	return shown + printable(output.substr(done), Escape::controls_but_layout);
}

TransportOptions options_of(Target target, const Words &words, const World &world, const Style &style)
{
	TransportOptions options{.target = std::move(target)};
	if (words.has("--debug"))
		options.debug = [&world](std::string_view line) { world.error(message_line(line)); };
	const bool is_watched = world.is_error_terminal && style.format == Format::table && !options.debug;
	if (is_watched)
		options.progress = [&world](std::chrono::seconds waited) {
			world.error(waited.count() == 0
					    ? std::string("\r\x1b[K")
					    : text("\r\x1b[Kwaiting for the answer: ", waited.count(), " s"));
		};
	return options;
}

Result<> print_answer(const Session &session, const Result<Answer> &answer, const Session::Render &render)
{
	if (!answer)
		return std::unexpected(answer.error());
	session.print(render(answer->json));
	session.warn_of(answer->response);
	return {};
}

Result<> report_replicas(const Session &session, const ReplicaCount &replicas)
{
	for (const std::string &member : replicas.pending)
		session.warn("pending at " + member);
	if (!replicas.pending.empty() && session.words.has("--wait"))
		return fail(ErrorKind::unavailable,
			    replicas.summary + "; it is stored, but not in effect everywhere yet");
	if (!replicas.summary.empty() && (session.is_table() || !replicas.pending.empty()))
		session.world.error(message_line(replicas.summary));
	return {};
}

// `asked`: who was, for what is said of an error.
Result<> run_order(const Order &order, World &world, Target &asked)
{
	const Style style = style_of(order.words, world);
	ReplicaCount replicas;
	std::unique_ptr<Transport> transport;
	if (!order.command->handler.offline) {
		auto target = target_of(*order.command, order.words, world);
		if (!target)
			return std::unexpected(target.error());
		asked = *target;
		transport = repeating_transport(
			world.connect(options_of(std::move(*target), order.words, world, style)),
			world.pause);
		transport =
			replica_count_transport(std::move(transport), order.words.has("--wait"), replicas);
		transport = old_answers_transport(std::move(transport), [&world](std::string_view line) {
			world.error(message_line(text("neuwerkctl: warning: ", line)));
		});
	}
	Session session(world, order.words, style, transport.get());
	return order.command->handler.run(session).and_then(
		[&] { return report_replicas(session, replicas); });
}

} // namespace

int run(const std::vector<std::string> &arguments, World &world)
{
	const Parsed parsed = parse_command_line(arguments);
	if (!parsed.usage_error.empty()) {
		world.error(message_line(text("neuwerkctl: ", parsed.usage_error)));
		return exit_usage;
	}
	if (!parsed.order) {
		world.out(parsed.answer);
		return exit_ok;
	}
	Target asked;
	const auto outcome = run_order(*parsed.order, world, asked);
	if (outcome)
		return exit_ok;
	const std::string advice =
		advice_on(outcome.error(), asked, world.now_s(), !world.has_neuwerkd || world.has_neuwerkd());
	world.error(
		message_line(text("neuwerkctl: ", outcome.error().what, advice.empty() ? "" : "; ", advice)));
	return codes_of(outcome.error().kind).exit_code;
}

Result<std::string> read_file(World &world, const std::string &path)
{
	if (path != "-")
		return world.files->read(path);
	if (world.is_input_terminal)
		world.error("reading standard input; press Ctrl-D on an empty line to finish\n");
	return world.standard_input();
}

Result<std::string> read_token(World &world, const std::string &path)
{
	const auto content = read_file(world, path);
	return content ? token_in(*content, path) : content;
}

Result<Json> read_object(World &world, const std::string &path)
{
	const auto content = read_file(world, path);
	if (!content)
		return std::unexpected(content.error());
	const auto words = decoded(*content, path);
	if (!words)
		return std::unexpected(words.error());
	auto json = Json::parse(*words);
	if (!json)
		return fail(ErrorKind::invalid_argument, text(path, ": ", json.error().what));
	if (!json->is_object())
		return fail(ErrorKind::invalid_argument,
			    text(path, ": not a JSON object: {\"key\": value, …}"));
	return json;
}

void Session::print(std::string_view text) const
{
	world.out(world.is_out_terminal ? std::string_view(for_terminal(text, style.color)) : text);
}

void Session::note(std::string_view line) const
{
	if (is_table() && world.is_error_terminal)
		world.error(message_line(line));
}

void Session::warn(std::string_view line) const
{
	world.error(message_line(text("neuwerkctl: warning: ", line)));
}

void Session::warn_of(const Response &response) const
{
	for (const std::string &warning : response.all("x-neuwerk-warning"))
		warn(warning);
}

Result<> Session::show(const std::string &path, const Render &render) const
{
	return print_answer(*this, client().get(path), render);
}

Result<> Session::show_watched(const std::string &path, const Render &render) const
{
	const bool is_watched = words.has("--watch");
	do {
		const auto answer = client().get(path);
		if (!answer)
			return std::unexpected(answer.error());
		const std::string picture = render(answer->json);
		is_watched ? redraw(picture) : print(picture);
	} while (is_watched && world.pause(watch_pause));
	return {};
}

void Session::redraw(std::string_view picture) const
{
	constexpr std::string_view home_and_clear = "\x1b[H\x1b[2J";
	if (is_table() && world.is_out_terminal)
		world.out(text(home_and_clear, for_terminal(picture, style.color)));
	else
		print(picture);
}

Result<> Session::send(const char *method, const std::string &path, const Json &body,
		       const Render &render) const
{
	return print_answer(*this, client().send_json(method, path, body), render);
}

void Session::done(const std::string &line, const Json &result) const
{
	print(is_table() ? line + '\n' : structured(result, style.format));
}

Result<> Session::follow(const std::string &path, const RenderEvent &render) const
{
	const std::string wanted = words.get("--count");
	const std::uint64_t limit = wanted.empty() ? 0 : std::stoull(wanted);
	std::uint64_t count = 0;
	return client().stream(
		path, [&] { note("watching; press Ctrl-C to stop"); },
		[&](const StreamEvent &event) {
			const std::string line = render(event);
			if (line.empty())
				return true;
			print(line);
			return ++count != limit;
		});
}

Session::Render as_list(const Style &style, std::vector<Column> columns, std::string none, std::string key)
{
	return [=](const Json &answer) {
		return listed(key.empty() ? answer : answer[key], columns, none, style);
	};
}

Session::Render as_object(const Style &style)
{
	return [=](const Json &answer) { return described(answer, style); };
}

} // namespace neuwerk::cli

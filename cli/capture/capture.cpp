// Implements `neuwerkctl capture`, which starts a capture and polls for its pcapng file.
#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "capture_file.h"
#include "session/session.h"
#include "stop_signals.h"

namespace neuwerk::cli {

namespace {

constexpr const char *captures_path = "/api/v1/captures";
constexpr std::chrono::seconds start_timeout{300}, read_timeout{60}; // A start waits for the verifier.

Result<std::uint64_t> parse_size_bytes(const std::string &words)
{
	const std::size_t digits = std::min(words.find_first_not_of("0123456789"), words.size());
	const std::string unit = lower(words.substr(digits));
	int shift = 0;
	for (const std::string_view prefix : {"", "k", "m", "g"}) {
		if (unit == prefix || unit == text(prefix, 'b') || unit == text(prefix, "ib"))
			if (const auto number = parse_number(words.substr(0, digits), INT64_MAX >> shift))
				return *number << shift;
		shift += 10;
	}
	return fail(ErrorKind::invalid_argument,
		    text('\'', words, "' is not a size such as 500K, 20M or 1G"));
}

Result<std::string> start_path(const Words &words)
{
	Query query(captures_path);
	std::string expression;
	for (const std::string &word : words.all("EXPRESSION"))
		expression += text(expression.empty() ? "" : " ", word);
	query.add("filter", expression);
	for (const std::string key :
	     {"address", "port", "proto", "rule", "verdict", "interface", "snaplen", "count", "node"})
		for (const std::string &value : words.all("--" + key))
			query.add(key, key == "proto" ? protocol_for_api(value) : value);
	for (const std::string key : {"duration", "size"})
		for (const std::string &value : words.all("--" + key)) {
			const auto number =
				key == "size" ? parse_size_bytes(value) : parse_duration_s(value, 1);
			if (!number)
				return fail(ErrorKind::invalid_argument,
					    text("--", key, ": ", number.error().what));
			query.add(key, text(*number));
		}
	return query.path();
}

// Returns the totals. Without an output, it still reads to the end, which frees the node for the next
// capture.
Result<Json> download_capture(const Session &session, const Query &capture, CaptureFile &file)
{
	Result<bool> is_writable = true;
	bool is_stopped = false;
	for (std::uint64_t offset = 0;;) {
		if (!is_stopped && (StopSignals::is_raised() || !is_writable.value_or(false))) {
			is_stopped = true;
			NW_TRY(session.client().send(
				{.method = "DELETE", .path = capture.path(), .patience = read_timeout}));
		}
		const auto part =
			session.client().send({.path = Query(capture).add("offset", text(offset)).path(),
					       .patience = read_timeout});
		if (!part)
			return fail(part.error().kind, "the capture is incomplete: " + part.error().what);
		if (part->response.header("content-type").starts_with("application/json"))
			return is_writable.transform([&](bool) { return part->json; });
		offset += part->response.body.size();
		if (is_writable.value_or(false))
			is_writable = file.write(part->response.body);
	}
}

Result<> report_totals(const Session &session, const Json &totals, bool has_file)
{
	const std::string reason = totals["reason"].text();
	const bool is_limit = reason == "count" || reason == "size" || reason == "duration";
	const std::string line = text(
		totals["packets"].number(), totals["packets"].number() == 1 ? " packet" : " packets",
		" captured, ", totals["lost"].number(), " lost", is_limit ? "; reached --" + reason : "");
	if (has_file)
		session.done(line, totals);
	else
		session.world.error(line + '\n');
	if (totals["lost"].number() != 0)
		session.warn(
			"packets arrived faster than they were saved: narrow the filter, or lower --snaplen");
	if (is_limit || reason == "stopped")
		return {};
	const std::map<std::string, std::string> causes{
		{"shutdown", "neuwerkd is shutting down"},
		{"client_timeout", "the output or the connection was blocked for too long"},
		{"ports_changed", "a data port has appeared or changed its mode"},
		{"stalled", "neuwerkd was stalled"}};
	return fail(ErrorKind::unavailable,
		    "the capture ended early: " + (causes.contains(reason) ? causes.at(reason) : reason));
}

Result<> run_capture(const Session &session)
{
	const std::string path = session.words.has("--write") ? session.words.get("--write") : "-";
	if (path == "-" && session.world.is_out_terminal)
		return fail(ErrorKind::invalid_argument, "a capture is binary: add `-w FILE`, or pipe it "
							 "into `tcpdump -nr -` or `tshark -r -`");
	CaptureFile file(path);
	NW_TRY(file.open());
	const StopSignals signals;
	const auto started = NW_TRY(session.client().send(
		{.method = "POST", .path = start_path(session.words).value(), .patience = start_timeout}));
	// Scripts wait for this line before they send traffic.
	session.world.error(text("capturing for up to ", started.json["duration"].number(), " s",
				 session.world.is_error_terminal ? "; press Ctrl-C to stop\n" : "\n"));
	Query capture(text(captures_path, '/', percent_encoded(started.json["id"].text())));
	if (session.words.has("--node"))
		capture.add("node", started.response.header("x-neuwerk-node"));
	const auto totals = NW_TRY(download_capture(session, capture, file));
	return report_totals(session, totals, path != "-");
}

} // namespace

std::vector<Handler> capture_handlers() // NOLINT(misc-use-internal-linkage): commands.cpp declares it
{
	return {{.words = "capture", .run = run_capture, .check = [](const Words &words) {
			 return start_path(words).transform([](const std::string &) {});
		 }}};
}

} // namespace neuwerk::cli

// Formats denials.
#include "denials/summary.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/presets.h"

#include <sys/wait.h>
#include <algorithm>
#include <sstream>

namespace neuwerk::cli {

namespace {

constexpr std::size_t summary_limit_count = 50;
constexpr std::array<std::uint16_t, 3> proxy_ports{1080, 3128, 8118};

std::string verdict_of(const Denial &denial)
{
	return denial.is_failure   ? "neuwerkctl: could not reach "
	       : denial.is_audited ? "neuwerkctl: would deny "
				   : "neuwerkctl: denied ";
}

std::string summary_line(const Denial &denial)
{
	const std::string detail = denial.detail.empty() ? "" : " (" + denial.detail + ')';
	if (!denial.advice) {
		const Destination &denied = denial.destination;
		return text(verdict_of(denial),
			    Destination{denied.host, denied.protocol, denied.port}.spelling(), detail, ": ",
			    denial.cause, '\n');
	}
	const bool may_be_proxy = std::ranges::count(proxy_ports, denial.advice->port) != 0;
	return text(verdict_of(denial), denial.destination.host, detail, ": ", denial.advice->option(),
		    may_be_proxy ? " (if that is a proxy, it opens every destination)" : "", '\n');
}

std::string preset_line(const Denial &denial)
{
	const hosts::Preset *preset = denial.advice ? hosts::preset_with(denial.advice->host) : nullptr;
	if (preset == nullptr || preset->shared_host == denial.advice->host ||
	    !denial.advice->method.empty() || denial.advice->protocol != "tcp" ||
	    (denial.advice->port != 0 && std::ranges::count(preset->ports, denial.advice->port) == 0))
		return {};
	return text("neuwerkctl: a preset opens all ", preset->hosts.size(), " hosts for ",
		    preset->description, ": --allow @", preset->name, '\n');
}

Json destination_json(const Destination &destination)
{
	return Json::object(
		{{"host", destination.host},
		 {"protocol", destination.protocol},
		 {"port", destination.port == 0 ? Json() : Json(std::uint64_t{destination.port})}});
}

Json text_or_null(const std::string &value)
{
	return value.empty() ? Json() : Json(value);
}

Json denial_json(const Denial &denial)
{
	Json json = destination_json(denial.destination);
	if (denial.is_lookup)
		json.set("protocol", "dns");
	json.set("method", text_or_null(denial.destination.method));
	json.set("path", text_or_null(denial.destination.path));
	json.set("audited", denial.is_audited);
	json.set("allow", text_or_null(denial.advice ? denial.advice->spelling() : ""));
	json.set("cause", text_or_null(denial.cause));
	return json;
}

} // namespace

std::string live_line(const Denial &denial)
{
	return verdict_of(denial) + denial.subject() + '\n';
}

std::string summary_of(const std::vector<Denial> &denials)
{
	std::set<std::string> lines, presets;
	for (const Denial &denial : denials) {
		lines.insert(summary_line(denial));
		presets.insert(preset_line(denial));
	}
	std::string summary;
	for (std::size_t count = 0; const std::string &line : lines)
		if (count++ < summary_limit_count)
			summary += line;
	if (lines.size() > summary_limit_count)
		summary += text("neuwerkctl: and ", lines.size() - summary_limit_count,
				" more; --report lists all\n");
	for (const std::string &line : presets)
		summary += line;
	return summary;
}

std::string warning_of(const relay::Report &report)
{
	const std::string destination = format_endpoint(report.destination);
	if (report.kind == relay::Report::Kind::proxy)
		return destination +
		       " is a proxy, so allowing it opens every destination; name it in https_proxy "
		       "instead, and start run without sudo, which removes that variable";
	if (report.kind == relay::Report::Kind::undelivered)
		return destination + " did not read the command's last bytes, so the connection was reset";
	return {};
}

// An indented block is literal in Markdown, whatever the command has put into a name.
std::string step_summary_of(const std::string &summary)
{
	std::string markdown = "\n### Network denials\n\n";
	std::istringstream lines(summary);
	for (std::string line; std::getline(lines, line);)
		markdown += "    " + line + '\n';
	return markdown + (summary.empty() ? "None.\n" : "");
}

Json report_of(const std::vector<Denial> &denials, const Json::Array &history, int wait_status,
	       bool is_complete)
{
	Destinations contacted;
	for (const Json &record : history) {
		const std::string name = record["hostname"].text(), protocol = record["protocol"].text();
		const bool is_ping = protocol.starts_with("icmp");
		if (record["kind"].text() != "dns" && record["count"].number() > 0 &&
		    !record["aggregated"].truth())
			contacted.insert({name.empty() ? record["address"].text() : name,
					  is_ping ? "icmp" : protocol,
					  static_cast<std::uint16_t>(is_ping ? 0 : record["port"].number())});
		is_complete &= !record["aggregated"].truth();
	}
	Json::Array allowed, denied;
	std::ranges::transform(contacted, std::back_inserter(allowed), destination_json);
	for (const Denial &denial : denials)
		if (!denial.is_failure)
			denied.push_back(denial_json(denial));
	const int exit_code =
		WIFSIGNALED(wait_status) ? 128 + WTERMSIG(wait_status) : WEXITSTATUS(wait_status);
	return Json::object({{"version", std::uint64_t{1}},
			     {"exit_code", std::int64_t{exit_code}},
			     {"complete", is_complete},
			     {"allowed", std::move(allowed)},
			     {"denied", std::move(denied)}});
}

} // namespace neuwerk::cli

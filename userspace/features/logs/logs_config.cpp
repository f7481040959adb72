// Validates and explains the outputs. Each type of output accepts only its own keys.
#include "features/logs/logs_config.h"

#include "base/host_name.h"
#include "features/logs/outputs/writer.h"

#include <sys/un.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using logs::OutputSettings;
using logs::OutputType;
using logs::Transport;
using Choices = std::span<const std::string_view>;

constexpr std::size_t output_name_limit_bytes = 63;
constexpr std::uint32_t queue_limit_mib = 1024, rotate_limit_mib = 65'536, keep_limit_count = 100,
			interval_limit_s = 86'400;
constexpr std::uint16_t syslog_port = 514, syslog_tls_port = 6514, ipfix_port = 4739;
// By number (RFC 5424 §6.2.1). The empty ones belong to other programs.
constexpr std::array<std::string_view, 24> facility_names{
	"",       "user",   "",         "daemon", "auth",   "",       "",       "",
	"",       "",       "authpriv", "",       "",       "",       "",       "",
	"local0", "local1", "local2",   "local3", "local4", "local5", "local6", "local7"};

Result<std::size_t> index_among(Choices choices, const std::string &written)
{
	std::string listed;
	for (std::size_t index = 0; index < choices.size(); index++) {
		if (choices[index].empty())
			continue;
		if (choices[index] == written)
			return index;
		listed += text(listed.empty() ? "" : ", ", choices[index]);
	}
	return refuse(text('\'', written, "' is not one of ", listed));
}

template <typename Value>
bool read_one_of(ConfigReader &section, std::string_view key, Choices choices, Value &out)
{
	return section.scalar(key, [&](const std::string &written) {
		return index_among(choices, written).map([&](std::size_t index) {
			out = static_cast<Value>(index);
		});
	});
}

void read_host(ConfigReader &section, std::string_view key, std::string &out)
{
	section.scalar(key, [&](const std::string &written) {
		return (parse_address(written) ? Result<std::string>(written) : parse_host_name(written))
			.map([&](const std::string &host) { out = host; });
	});
}

void read_topics(ConfigReader &section, OutputSettings &out)
{
	const bool is_ipfix = out.type == OutputType::ipfix;
	const logs::Topics possible = is_ipfix ? logs::topic::flows | logs::topic::nat : ~logs::topic::nat;
	auto choices = logs::topic_names;
	for (std::size_t bit = 0; bit < choices.size(); bit++)
		if (!(possible >> bit & 1))
			choices.at(bit) = {};
	logs::Topics topics = 0;
	const auto add = [&](const std::string &written) {
		return index_among(choices, written).map([&](std::size_t bit) { topics |= 1U << bit; });
	};
	if (section.scalars("records", choices.size(), add))
		out.topics = topics;
	else if (is_ipfix)
		out.topics = possible;
	if (out.topics == 0)
		section.refuse("records", "must not be empty");
}

void read_collector(ConfigReader &section, std::uint16_t default_port, NodeEndpoint &out)
{
	const bool is_written = section.scalar("address", [&](const std::string &written) -> Result<> {
		const bool lacks_port = parse_address(written) || written.find(':') == std::string::npos;
		const auto endpoint =
			parse_node_endpoint(lacks_port ? with_port(written, default_port) : written);
		if (!endpoint || endpoint->port == 0)
			return refuse(text('\'', written, "' is not HOST, HOST:PORT or [IPV6]:PORT"));
		out = *endpoint;
		return {};
	});
	if (!is_written)
		section.refuse("", "address is required");
}

void read_syslog(ConfigReader &section, OutputSettings &out)
{
	read_one_of(section, "transport", logs::transport_names, out.transport);
	read_collector(section, out.transport == Transport::tls ? syslog_tls_port : syslog_port, out.address);
	if (read_one_of(section, "framing", logs::framing_names, out.framing) &&
	    out.transport == Transport::udp)
		section.refuse("framing", "needs transport: tcp or tls");
	read_one_of(section, "facility", facility_names, out.facility);
	out.tls.server_name = out.address.host;
	read_host(section, "server_name", out.tls.server_name);
	read_path(section, "ca_path", out.tls.ca_path);
	read_path(section, "cert_path", out.tls.cert_path);
	read_path(section, "key_path", out.tls.key_path);
	for (const char *key : {"server_name", "ca_path", "cert_path", "key_path"})
		if (out.transport != Transport::tls && section.has(key))
			section.refuse(key, "needs transport: tls");
	if (out.tls.cert_path.empty() != out.tls.key_path.empty())
		section.refuse("", "a client certificate needs both cert_path and key_path");
}

OutputSettings read_output(ConfigReader &section)
{
	OutputSettings out;
	if (!read_one_of(section, "type", logs::type_names, out.type))
		section.refuse("", "type is required: journal, file, syslog or ipfix");
	out.name = logs::type_names.at(static_cast<std::size_t>(out.type));
	section.string("name", out.name);
	if (out.name.size() > output_name_limit_bytes || parse_host_name(out.name) != out.name)
		section.refuse("name", "use at most 63 lower-case letters, digits, '-' and '_'");
	read_topics(section, out);
	section.number("queue_mib", out.queue_mib, 1, queue_limit_mib);
	switch (out.type) {
	case OutputType::journal:
		out.path = "/run/systemd/journal/socket";
		read_path(section, "path", out.path);
		if (out.path.size() >= sizeof(sockaddr_un::sun_path))
			section.refuse("path", "is too long for a Unix socket");
		break;
	case OutputType::file:
		out.path = "/var/log/neuwerk/events.jsonl";
		read_path(section, "path", out.path);
		section.number("rotate_mib", out.rotate_mib, 0, rotate_limit_mib);
		section.number("keep", out.keep_count, 1, keep_limit_count);
		break;
	case OutputType::syslog:
		read_syslog(section, out);
		break;
	case OutputType::ipfix:
		read_collector(section, ipfix_port, out.address);
		section.number("template_interval_s", out.template_interval_s, 1, interval_limit_s);
		section.number("domain_id", out.domain_id, 0, UINT32_MAX);
	}
	return out;
}

std::string yaml_of_output(const OutputSettings &output)
{
	std::string out =
		text("{type: ", logs::type_names.at(static_cast<std::size_t>(output.type)),
		     ", name: ", yaml_scalar(output.name), ", records: ", yaml_list(topics_of(output)),
		     ", queue_mib: ", output.queue_mib);
	out += output.path.empty() ? ", address: " + yaml_scalar(format_node_endpoint(output.address))
				   : ", path: " + yaml_scalar(output.path);
	if (output.type == OutputType::file)
		out += text(", rotate_mib: ", output.rotate_mib, ", keep: ", output.keep_count);
	if (output.type == OutputType::ipfix)
		out += text(", template_interval_s: ", output.template_interval_s,
			    ", domain_id: ", output.domain_id);
	if (output.type == OutputType::syslog)
		out += text(
			", transport: ", logs::transport_names.at(static_cast<std::size_t>(output.transport)),
			", facility: ", facility_names.at(output.facility));
	if (output.transport != Transport::udp)
		out += text(", framing: ", logs::framing_names.at(static_cast<std::size_t>(output.framing)));
	if (output.transport == Transport::tls)
		out += text(", server_name: ", yaml_scalar(output.tls.server_name),
			    ", ca_path: ", yaml_or_null(output.tls.ca_path),
			    ", cert_path: ", yaml_or_null(output.tls.cert_path),
			    ", key_path: ", yaml_or_null(output.tls.key_path));
	return out + '}';
}

} // namespace

void read_logs(ConfigReader &top, Config &config)
{
	auto &out = config.of<LogsConfig>();
	const auto add_output = [&](ConfigReader &entry) {
		OutputSettings output = read_output(entry);
		for (const OutputSettings &earlier : out.outputs) {
			if (earlier.name == output.name)
				entry.refuse("", text("another output is named ", output.name,
						      ": set a different name"));
			if (output.type == OutputType::file && earlier.path == output.path)
				entry.refuse("", text("the output ", earlier.name, " has the same path"));
		}
		out.outputs.push_back(std::move(output));
	};
	top.section("log_export", [&](ConfigReader &section) {
		read_host(section, "hostname", out.hostname);
		section.number("active_timeout_s", out.active_timeout_s, 1, interval_limit_s);
		section.sections("outputs", LogsConfig::output_limit_count, add_output);
	});
}

void explain_logs(ConfigPage &page, const Config &config)
{
	const auto &settings = config.of<LogsConfig>();
	std::vector<std::string> outputs(settings.outputs.size());
	std::ranges::transform(settings.outputs, outputs.begin(), yaml_of_output);
	page.line("log_export.hostname", yaml_or_null(settings.hostname), {}, "the system's");
	page.line("log_export.active_timeout_s", text(settings.active_timeout_s));
	page.line("log_export.outputs", yaml_list(outputs));
}

Result<> check_logs(const Config &config)
{
	for (const OutputSettings &output : config.of<LogsConfig>().outputs)
		if (const auto loaded =
			    output.transport == Transport::tls ? logs::check_tls(output.tls) : Result<>();
		    !loaded)
			return refuse(text("log_export: output ", output.name, ": ", loaded.error().what));
	return {};
}

std::string destination_of(const OutputSettings &output)
{
	if (!output.path.empty())
		return output.path;
	return text(logs::transport_names.at(static_cast<std::size_t>(output.transport)), "://",
		    format_node_endpoint(output.address));
}

std::vector<std::string> topics_of(const OutputSettings &output)
{
	std::vector<std::string> names;
	for (std::size_t bit = 0; bit < logs::topic_names.size(); bit++)
		if (output.topics >> bit & 1)
			names.emplace_back(logs::topic_names.at(bit));
	return names;
}

} // namespace neuwerk::daemon

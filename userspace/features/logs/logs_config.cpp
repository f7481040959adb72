// Declares the section log_export. Each type of output accepts only its own keys.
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
constexpr const char *journal_path = "/run/systemd/journal/socket",
		     *file_path = "/var/log/neuwerk/events.jsonl";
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
KeyValue one_of(Choices choices, Value &out)
{
	std::vector<std::string> names(choices.begin(), choices.end());
	std::erase(names, "");
	const auto read = [choices, &out](const std::string &written) {
		return index_among(choices, written).transform([&](std::size_t index) {
			out = static_cast<Value>(index);
		});
	};
	return setting::choice(names).parsed_by(read).shows(
		std::string(choices[static_cast<std::size_t>(out)]));
}

KeyValue host_value(std::string &out)
{
	const auto parse = [](const std::string &written) {
		return parse_address(written) ? written : parse_host_name(written);
	};
	return setting::parsed(out, "name or address", parse).shows(yaml_or_null(out));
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
		return index_among(choices, written).transform([&](std::size_t bit) { topics |= 1U << bit; });
	};
	if (section.scalars("records", choices.size(), add))
		out.topics = topics;
	else if (is_ipfix)
		out.topics = possible;
	if (out.topics == 0)
		section.refuse("records", "must not be empty");
}

void read_collector(ConfigReader &section, OutputSettings &out)
{
	const std::uint16_t default_port = out.type == OutputType::ipfix     ? ipfix_port
					   : out.transport == Transport::tls ? syslog_tls_port
									     : syslog_port;
	const bool is_written = section.scalar("address", [&](const std::string &written) -> Result<> {
		const bool lacks_port = parse_address(written) || !written.contains(':');
		const auto endpoint =
			parse_node_endpoint(lacks_port ? with_port(written, default_port) : written);
		if (!endpoint || endpoint->port == 0)
			return refuse(text('\'', written, "' is not HOST, HOST:PORT or [IPV6]:PORT"));
		out.address = *endpoint;
		return {};
	});
	if (!is_written)
		section.refuse("", "address is required");
	if (out.type == OutputType::syslog)
		out.tls.server_name = out.address.host;
}

// The defaults of `name` and `path` depend on the type.
void apply_type(ConfigReader &section, OutputSettings &out)
{
	if (!section.has("type"))
		section.refuse("", "type is required: journal, file, syslog or ipfix");
	out.name = logs::type_names.at(static_cast<std::size_t>(out.type));
	if (out.type == OutputType::journal || out.type == OutputType::file)
		out.path = out.type == OutputType::file ? file_path : journal_path;
}

ConfigKeys output_keys(OutputSettings &out)
{
	using enum OutputType;
	const auto of = [&out](OutputType one, OutputType other, std::string fallback = {},
			       std::string after = {}) {
		return KeyOptions{
			.fallback = std::move(fallback),
			.after = std::move(after),
			.when = [&out, one, other] { return out.type == one || out.type == other; }};
	};
	const auto with_output = [&out](auto step) {
		return [&out, step](ConfigReader &section, auto...) { step(section, out); };
	};
	const auto check_name = [&out](ConfigReader &section) {
		if (out.name.size() > output_name_limit_bytes || parse_host_name(out.name) != out.name)
			section.refuse("name", "use at most 63 lower-case letters, digits, '-' and '_'");
	};
	const auto check_framing = [&out](ConfigReader &section) {
		if (section.has("framing") && out.transport == Transport::udp)
			section.refuse("framing", "needs transport: tcp or tls");
	};
	// clang-format off
	return join_keys({{
		{"log_export.outputs[].type", one_of(logs::type_names, out.type).then(with_output(apply_type)), "The type decides which other keys the output accepts.", {.fallback = "required"}},
		{"log_export.outputs[].name", setting::string(out.name, "name").then(check_name), "Unique name in metrics and messages.", {.fallback = "the type"}},
		{"log_export.outputs[].records", setting::choice({logs::topic_names.begin(), logs::topic_names.end()}).list(logs::topic_names.size()).read_by(with_output(read_topics)).shows(yaml_list(topics_of(out))), "The [records](logs.md) to send. An `ipfix` output takes `flows`, `nat` or both. The other types take all but `nat`.", {.fallback = "`[denials, admin]`, or `[flows, nat]` for `ipfix`"}},
		{"log_export.outputs[].queue_mib", setting::number(out.queue_mib, 1, queue_limit_mib), "Size of the queue. One MiB holds about 2,000 JSON records."},
		{"log_export.outputs[].path", setting::path(out.path), "For `journal`: the socket of journald. For `file`: a regular file in an existing local directory. A new file has mode 0640.", of(journal, file, text('`', journal_path, "` or `", file_path, '`'))},
		{"log_export.outputs[].rotate_mib", setting::number(out.rotate_mib, 0, rotate_limit_mib), "For `file`: size at which the file becomes `PATH.1`. 0 turns rotation off.", of(file, file)},
		{"log_export.outputs[].keep", setting::number(out.keep_count, 1, keep_limit_count), "For `file`: number of rotated files.", of(file, file)},
		{"log_export.outputs[].transport", one_of(logs::transport_names, out.transport), "For `syslog`: the transport protocol.", of(syslog, syslog)},
		{"log_export.outputs[].address", setting::string("`HOST`, `HOST:PORT` or `\"[IPV6]:PORT\"`").read_by(with_output(read_collector)).shows(yaml_scalar(format_node_endpoint(out.address))), "For `syslog` and `ipfix`: the collector. The default port is 514, 6514 for TLS, and 4739 for IPFIX.", of(syslog, ipfix, "required for these types", "log_export.outputs[].queue_mib")},
		{"log_export.outputs[].facility", one_of(facility_names, out.facility), "For `syslog`: the facility of the messages.", of(syslog, syslog)},
	}, hidden_if(out.transport == Transport::udp, {
		{"log_export.outputs[].framing", one_of(logs::framing_names, out.framing).then(check_framing), "For `syslog`: with `newline`, TCP and TLS send one message on each line (RFC 6587).", of(syslog, syslog)},
	}), hidden_if(out.transport != Transport::tls, {
		{"log_export.outputs[].server_name", host_value(out.tls.server_name), "For `syslog` over TLS: the name or IP address that the server's certificate must have.", of(syslog, syslog, "the host in `address`")},
		{"log_export.outputs[].ca_path", setting::path(out.tls.ca_path), "For `syslog` over TLS: PEM certificates that verify the server. Verification cannot be turned off.", of(syslog, syslog, "the system's CAs")},
		{"log_export.outputs[].cert_path", setting::path(out.tls.cert_path), "For `syslog` over TLS: a client certificate in PEM. Each new connection reads it and its key again.", of(syslog, syslog)},
		{"log_export.outputs[].key_path", setting::path(out.tls.key_path), "For `syslog` over TLS: the unencrypted key of that certificate in PEM.", of(syslog, syslog)},
	}), {
		{"log_export.outputs[].template_interval_s", setting::number(out.template_interval_s, 1, interval_limit_s), "For `ipfix`: seconds after which the next message repeats the templates.", of(ipfix, ipfix)},
		{"log_export.outputs[].domain_id", setting::number(out.domain_id, 0, UINT32_MAX), "For `ipfix`: the observation domain.", of(ipfix, ipfix)},
	}});
	// clang-format on
}

void add_output(ConfigReader &section, std::vector<OutputSettings> &outputs)
{
	OutputSettings out;
	read_keys(section, output_keys(out), "log_export.outputs[].");
	if (out.type == OutputType::journal && out.path.size() >= sizeof(sockaddr_un::sun_path))
		section.refuse("path", "is too long for a Unix socket");
	for (const char *key : {"server_name", "ca_path", "cert_path", "key_path"})
		if (out.type == OutputType::syslog && out.transport != Transport::tls && section.has(key))
			section.refuse(key, "needs transport: tls");
	if (out.tls.cert_path.empty() != out.tls.key_path.empty())
		section.refuse("", "a client certificate needs both cert_path and key_path");
	for (const OutputSettings &earlier : outputs) {
		if (earlier.name == out.name)
			section.refuse("",
				       text("another output is named ", out.name, ": set a different name"));
		if (out.type == OutputType::file && earlier.path == out.path)
			section.refuse("", text("the output ", earlier.name, " has the same path"));
	}
	outputs.push_back(std::move(out));
}

} // namespace

ConfigKeys logs_keys(Config &config)
{
	static OutputSettings default_output;
	auto &out = config.of<LogsConfig>();
	std::vector<std::string> shown;
	for (OutputSettings &output : out.outputs)
		shown.push_back(yaml_entry(output_keys(output)));
	const auto add = [&out](ConfigReader &entry) { add_output(entry, out.outputs); };
	// clang-format off
	return join_keys({{
		{"log_export.hostname", host_value(out.hostname), "The field `node`, and the hostname in syslog headers.", {.otherwise = "the system's"}},
		{"log_export.active_timeout_s", setting::number(out.active_timeout_s, 1, interval_limit_s), "At this interval in seconds, IPFIX reports the open flows that are at least this old."},
		{"log_export.outputs", setting::entries(LogsConfig::output_limit_count, add).shows(yaml_list(shown)), "Destinations of the records, with the keys below."},
	}, output_keys(default_output)});
	// clang-format on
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

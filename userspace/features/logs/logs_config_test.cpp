// Tests the defaults and the errors of the section log_export.
#include "features/logs/logs_config.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

Result<Config> config_of(const std::string &yaml)
{
	Config config;
	ConfigReader top = ConfigReader::parse(yaml).value();
	read_keys(top, logs_keys(config));
	NW_TRY(top.finish());
	NW_TRY(check_logs(config));
	return config;
}

Result<Config> with_outputs(const std::string &outputs)
{
	return config_of("log_export: {outputs: [" + outputs + "]}");
}

std::string explained(Config config)
{
	return explain_keys(logs_keys(config), {});
}

} // namespace

TEST_CASE("each output has a default destination, and its explanation can be read back")
{
	for (const auto &[output, destination] :
	     {std::pair("{type: journal}", "/run/systemd/journal/socket"),
	      {"{type: file}", "/var/log/neuwerk/events.jsonl"},
	      {"{type: syslog, address: 192.0.2.1, facility: auth}", "udp://192.0.2.1:514"},
	      {"{type: syslog, address: logs.example, transport: tls}", "tls://logs.example:6514"},
	      {"{type: syslog, address: '[2001:db8::1]:9', transport: tcp}", "tcp://[2001:db8::1]:9"},
	      {"{type: ipfix, address: '2001:db8::1'}", "udp://[2001:db8::1]:4739"}}) {
		const Config config = with_outputs(output).value();
		CHECK(destination_of(config.of<LogsConfig>().outputs.at(0)) == destination);
		CHECK(explained(config_of(explained(config)).value()) == explained(config));
	}
}

TEST_CASE("a wrong output is refused with its key and the reason")
{
	for (const auto &[output, error] :
	     {std::pair("{}", "type is required"),
	      {"{type: kafka}", "type: 'kafka' is not one of journal, file"},
	      {"{type: syslog}", "address is required"},
	      {"{type: syslog, address: 'tcp://a:514'}", "is not HOST"},
	      {"{type: syslog, address: 'a:0'}", "is not HOST"},
	      {"{type: syslog, address: a, facility: ''}", "is not one of user"},
	      {"{type: syslog, address: a, ca_path: /ca}", "ca_path: needs transport: tls"},
	      {"{type: syslog, address: a, transport: tls, key_path: /k}", "both cert_path and key_path"},
	      {"{type: syslog, address: a, transport: tls, ca_path: /no/ca}", "/no/ca: No such file"},
	      {"{type: ipfix, address: a, records: [dns]}", "not one of flows, nat"},
	      {"{type: ipfix, address: a, transport: tcp}", "transport: unknown key"},
	      {"{type: file, records: nat}", "not one of denials, dns, flows, admin"},
	      {"{type: file, records: []}", "must not be empty"},
	      {"{type: file, name: 'a b'}", "name: use at most"},
	      {"{type: journal}, {type: journal}", "another output is named journal"},
	      {"{type: file}, {type: file, name: b}", "has the same path"}}) {
		const auto config = with_outputs(output);
		const std::string said = config ? "accepted" : config.error().what;
		CHECK_MESSAGE(said.contains(error), said);
	}
}

// Parses --allow, --publish, --secret and --secret-file, and checks the combinations of all options.
#include "sandbox/options.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "denials/denials.h"
#include "policy/injection.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::cli {

namespace {

std::unexpected<Error> refused(const std::string &option, const std::string &why)
{
	return fail(ErrorKind::invalid_argument, text(option, ": ", why));
}

bool is_on_loopback(const Destination &destination)
{
	const auto address = parse_address(destination.host);
	return address ? address->is_loopback() : covers(".localhost", destination.host);
}

bool is_forwarded(const Destination &destination)
{
	const auto address = parse_ipv4(destination.host);
	return destination.protocol == "tcp" && destination.port != 0 && destination.method.empty() &&
	       address.value_or(ipv4_loopback) == ipv4_loopback;
}

// The messages of these functions omit the text, which may be the secret itself.
Result<> add_places(const std::string &list, Injection &injection)
{
	std::istringstream entries(list + ',');
	for (std::string entry; std::getline(entries, entry, ',');) {
		const std::size_t equals = entry.find('=');
		const std::string place = entry.substr(0, equals),
				  name = equals == std::string::npos ? "" : entry.substr(equals + 1);
		if (!can_carry_secret(place, name))
			return refused("--secret",
				       "after the host, write ,header=NAME or ,query=NAME; a header that "
				       "frames or routes a request cannot carry a secret");
		if (place == "header")
			injection.headers.insert(lower(name));
		else
			injection.parameters.insert(name);
	}
	return {};
}

Result<> add_secret(const std::string &written, RunOptions &options)
{
	const std::size_t equals = written.find('='), comma = written.find(',');
	const std::string variable = written.substr(0, equals);
	auto server =
		Destination::parse(equals < comma ? written.substr(equals + 1, comma - equals - 1) : "");
	if (!is_plain_name(variable) || !server || !server->is_name() || server->protocol != "tcp" ||
	    !server->method.empty() || is_on_loopback(*server))
		return refused("--secret",
			       "write the name of a variable and a hostname, as in TOKEN=api.example.com");
	if (server->port == 0)
		server->port = https_port;
	Injection &injection = options.secrets[variable];
	injection.variable = variable;
	injection.servers.insert(*server);
	return comma == std::string::npos ? Result<>() : add_places(written.substr(comma + 1), injection);
}

Result<> add_secret_file(const std::string &written, RunOptions &options)
{
	const std::size_t equals = written.find('=');
	const std::string variable = written.substr(0, equals);
	if (equals == std::string::npos || equals + 1 == written.size())
		return refused("--secret-file",
			       "write the name of a variable and a file, as in TOKEN=/run/app/token");
	if (!options.secrets.contains(variable))
		return refused("--secret-file", "its variable also needs --secret VARIABLE=HOST");
	if (!options.secret_files.emplace(variable, written.substr(equals + 1)).second)
		return refused("--secret-file", "give it only once for " + variable);
	return {};
}

Result<> check_files(const Words &words)
{
	for (const char *option : {"--learn", "--policy", "--report", "--log"}) {
		const std::vector<std::string> values = words.all(option);
		if (std::ranges::count(values, "") != 0)
			return refused(option, "the file name is empty");
		if (values.size() > 1 && option != std::string_view("--policy"))
			return refused(option, "give it only once");
	}
	if (words.has("--reload") &&
	    (!words.has("--policy") || std::ranges::count(words.all("--policy"), "-") != 0))
		return refused("--reload", "it needs --policy with a file");
	return {};
}

} // namespace

bool can_carry_secret(std::string_view place, const std::string &name)
{
	return policy::is_plain_word(name) &&
	       (place == "query" ||
		(place == "header" && std::ranges::count(policy::framing_headers, lower(name)) == 0));
}

Result<RunOptions> RunOptions::parse(const Words &words)
{
	RunOptions options;
	for (const std::string &written : words.all("--allow")) {
		const auto parsed = parse_allowed(written);
		if (!parsed)
			return refused("--allow " + written, parsed.error().what);
		for (const Destination &each : *parsed)
			(is_on_loopback(each) ? options.on_loopback : options.allowed).insert(each);
		if (written.starts_with('@'))
			std::ranges::transform(*parsed, std::back_inserter(options.preset_hosts),
					       &Destination::host);
	}
	for (const std::string &written : words.all("--secret"))
		NW_TRY(add_secret(written, options));
	for (const std::string &written : words.all("--secret-file"))
		NW_TRY(add_secret_file(written, options));
	for (const std::string &written : words.all("--publish")) {
		const auto port = static_cast<std::uint16_t>(parse_number(written, UINT16_MAX).value_or(0));
		if (port == 0)
			return refused("--publish " + written, "the port must be 1 to 65535");
		if (std::ranges::count(options.on_loopback, port, &Destination::port) != 0)
			return refused("--publish " + written,
				       "--allow forwards the same port the other way");
		options.published_ports.insert(port);
	}
	return check_files(words).transform([&] { return options; });
}

relay::Openings RunOptions::openings() const
{
	relay::Openings openings;
	openings.published_ports.assign(published_ports.begin(), published_ports.end());
	for (const Destination &each : on_loopback)
		if (is_forwarded(each) && std::ranges::count(openings.localhost_ports, each.port) == 0)
			openings.localhost_ports.push_back(each.port);
	for (const Destination &each : allowed)
		if (const auto address = parse_address(each.host); address && each.port != 0)
			openings.machine_endpoints.push_back({*address, each.port});
	return openings;
}

std::vector<std::string> RunOptions::idle_options(const relay::Hosts &hosts) const
{
	std::vector<std::string> warnings;
	const auto warn = [&](const Destination &destination, const std::string &why) {
		warnings.push_back(text(destination.option(), " opens nothing: ", why));
	};
	for (const Destination &each : on_loopback)
		if (!is_forwarded(each))
			warn(each, "loopback opens only by its TCP port, as in --allow localhost:5432");
	for (const Destination &each : allowed) {
		const auto network = parse_network(each.host);
		const auto is_within = [&](const Network &closed) {
			return closed.contains(network->address) && closed.length <= network->length;
		};
		if (network && (std::ranges::any_of(relay::closed_networks(), is_within) ||
				(each.port == 0 && parse_address(each.host) &&
				 relay::scope_of(network->address) != relay::Scope::remote)))
			warn(each, closed_cause(network->address));
		else if (const auto local = hosts.local.find(each.host);
			 local != hosts.local.end() && !hosts.remote.contains(each.host))
			warn(each, text(relay::hosts_path, " gives it the address ",
					format_address(local->second.front()), ", and ",
					closed_cause(local->second.front())));
	}
	return warnings;
}

} // namespace neuwerk::cli

// Reads URLs, HOST:PORT, and the options that clients usually have for a port.
#include "denials/command_lines.h"

#include "base/address.h"
#include "base/spelling.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

constexpr std::uint16_t ssh_port = 22;
constexpr std::string_view name_letters = "abcdefghijklmnopqrstuvwxyz0123456789.-_";

// The default ports of URL schemes and of programs.
constexpr std::pair<std::string_view, std::uint16_t> default_ports[] = {
	{"ssh", ssh_port},      {"scp", ssh_port},    {"sftp", ssh_port},   {"ssh-keyscan", ssh_port},
	{"dbclient", ssh_port}, {"ftp", 21},          {"telnet", 23},       {"smtp", 25},
	{"ldap", 389},          {"smtps", 465},       {"ldaps", 636},       {"rsync", 873},
	{"imaps", 993},         {"mysql", 3306},      {"mysqldump", 3306},  {"mariadb", 3306},
	{"svn", 3690},          {"postgres", 5432},   {"postgresql", 5432}, {"psql", 5432},
	{"pg_dump", 5432},      {"pg_restore", 5432}, {"pg_isready", 5432}, {"amqps", 5671},
	{"amqp", 5672},         {"redis", 6379},      {"rediss", 6379},     {"redis-cli", 6379},
	{"git", 9418},          {"mongodb", 27017},   {"mongosh", 27017}};

// Each of these functions returns 0 if it finds no port.
std::uint16_t default_port(std::string_view name)
{
	const auto *const found =
		std::ranges::find(default_ports, name, &std::pair<std::string_view, std::uint16_t>::first);
	return found == std::end(default_ports) ? 0 : found->second;
}

std::uint16_t port_in(std::string_view digits)
{
	return static_cast<std::uint16_t>(parse_number(digits, UINT16_MAX).value_or(0));
}

// A scheme can have parts, as in git+ssh and postgresql+psycopg. The last known part counts.
std::uint16_t scheme_port(std::string_view before)
{
	std::uint16_t port = 0;
	for (std::size_t begin = 0, end = 0; end != std::string_view::npos; begin = end + 1) {
		end = before.find_first_of("+=: ", begin);
		const std::string_view part = before.substr(begin, end - begin);
		if (default_port(part) != 0 || part.starts_with("http"))
			port = default_port(part);
	}
	return port;
}

std::uint16_t option_port(const CommandLine &line)
{
	for (std::size_t at = 1; at < line.size(); at++) {
		const std::string &word = line[at];
		const bool takes_next =
			(word == "-p" || word == "-P" || word == "--port") && at + 1 < line.size();
		const std::uint16_t port = takes_next ? port_in(line[at + 1])
					   : word.starts_with("--port=")
						   ? port_in(word.substr(word.find('=') + 1))
						   : 0;
		if (port != 0)
			return port;
	}
	return 0;
}

// `before` and `after` surround the host in the word at `position`.
std::uint16_t port_of(const CommandLine &line, std::size_t position, std::string_view before,
		      std::string_view after)
{
	if (after.starts_with(':'))
		if (const auto port = port_in(after.substr(1, after.find_first_not_of(name_letters, 1) - 1));
		    port != 0 && (before.contains("://") || !before.ends_with('@')))
			return port;
	if (const std::size_t scheme_end = before.rfind("://"); scheme_end != std::string_view::npos)
		return scheme_port(before.substr(0, scheme_end));
	if (const std::uint16_t port = option_port(line); port != 0)
		return port;
	const std::string program = program_of(line);
	if ((program == "nc" || program == "ncat" || program == "netcat" || program == "telnet") &&
	    position + 1 < line.size())
		return port_in(line[position + 1]);
	return default_port(program);
}

} // namespace

std::string program_of(const CommandLine &line)
{
	return line.empty() ? "" : line.front().substr(line.front().rfind('/') + 1);
}

Destinations services_in(const CommandLine &line, const std::string &host)
{
	Destinations services;
	const std::string program = program_of(line);
	for (std::size_t position = 1; position < line.size(); position++) {
		const std::string whole = lower(line[position]);
		const std::string_view word = whole;
		for (std::size_t at = word.find(host); at != std::string_view::npos;
		     at = word.find(host, at + 1)) {
			const std::string_view before = word.substr(0, at),
					       after = word.substr(at + host.size());
			const bool is_in_path = before.ends_with('/') && !before.ends_with("://");
			// git and rsync leave HOST:PATH to ssh, whose own line has the port.
			const bool is_for_ssh = (program == "git" || program == "rsync") &&
						(!word.contains("://") || word.find("ssh://") < at);
			if (is_in_path || is_for_ssh || after.find_first_of(name_letters) == 0 ||
			    after.starts_with('@') || after.starts_with("://") ||
			    (!before.empty() && name_letters.contains(before.back())))
				continue;
			const std::uint16_t port = port_of(line, position, before, after);
			const bool is_web = port == http_port || port == https_port;
			services.insert(program == "ping"
						? Destination{host, "icmp"}
						: Destination{host, "tcp", is_web ? std::uint16_t{0} : port});
		}
	}
	return services;
}

} // namespace neuwerk::cli

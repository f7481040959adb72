// Replaces the values in the environment and in the arguments of the command, and follows their files.
#include "sandbox/secrets.h"

#include "base/crypto/crypto.h"
#include "base/read_limit.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/injection.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sstream>

namespace neuwerk::cli {

namespace {

// A shorter value could be an ordinary word of another variable.
constexpr std::size_t masked_minimum_bytes = 8, placeholder_random_bytes = 16;
constexpr std::size_t secret_file_limit_bytes = 64 << 10; // The appliance has a lower limit for the value.

// The helper processes beside the command are copies of this one, and every user can read their arguments.
void erase_from_own_arguments(std::string_view value)
{
	const std::string arguments = SystemFiles().read("/proc/self/cmdline").value_or("");
	for (std::size_t at = arguments.find(value); at != std::string::npos;
	     at = arguments.find(value, at + 1))
		std::fill_n(program_invocation_name + at, value.size(), '*');
}

// A pipe in the place of the file must not block `run`.
Result<std::string> read_regular_file(const std::string &path)
{
	const Fd file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
	struct stat status {};
	if (!file || fstat(file.get(), &status) != 0)
		return std::unexpected(system_error("read", path, errno));
	if (!S_ISREG(status.st_mode))
		return fail(ErrorKind::invalid_argument, path + " is not a regular file");
	return read_to_end(file.get(), path, secret_file_limit_bytes);
}

Result<> store_value(Client &client, const Injection &injection, const std::string &value)
{
	const Json secret = Json::object({{"value", value}, {"hosts", injection.hosts()}});
	if (const auto stored = client.send_json("PUT", "/api/v1/secrets/" + injection.variable, secret);
	    !stored)
		return fail(stored.error().kind,
			    text("--secret ", injection.variable, ": ", stored.error().what));
	return {};
}

// `fields` are those of the proxy's line.
std::string unreplaced_warning(const Injection &injection, Variables &fields)
{
	const std::string &host = fields["host"], &place = fields["place"], &name = fields["name"];
	const std::string start = text(host, " got the placeholder of ", injection.variable, ' ');
	if (place == "plain_http")
		return start + "over plain HTTP; only HTTPS gets the value";
	if (place == "trace")
		return start + "in a request that asks for TRACE; such a request never gets the value";
	if (place == "path" || place == "body")
		return text(start, "in the ", place, " of a request; no option puts the value there");
	const std::string where = text(start, "in the ", place, place == "query" ? " parameter " : " ",
				       name.empty() ? "without a name" : name);
	auto server = std::ranges::find_if(injection.servers,
					   [&](const Destination &each) { return covers(each.host, host); });
	if (!can_carry_secret(place, name) || server == injection.servers.end())
		return where + "; no option puts the value there";
	const std::string_view quote = !server->host.contains('*') ? "" : "'";
	return text(where, ": --secret ", quote, injection.variable, '=',
		    server->port == https_port ? server->host : server->spelling(), ',', place, '=', name,
		    quote);
}

} // namespace

Result<RunSecrets> RunSecrets::read(const Caller &caller, const RunOptions &options)
{
	RunSecrets secrets(caller);
	secrets.files_ = options.secret_files;
	for (const auto &[variable, wanted] : options.secrets) {
		auto value = secrets.read_value(variable);
		if (!value && value.error().kind == ErrorKind::forbidden) {
			if (geteuid() != 0)
				continue; // The process that sudo starts decides.
			if (caller.check_out_of_reach(secrets.files_.at(variable))) {
				secrets.read_as_root_.insert(variable);
				value = secrets.read_value(variable);
			}
		}
		if (!value)
			return std::unexpected(value.error());
		Injection &injection = secrets.injections.emplace_back(wanted);
		injection.placeholder =
			"neuwerk-" + crypto::to_hex(crypto::random_bytes(placeholder_random_bytes));
		secrets.values_[variable] = *value;
		secrets.mask(*value, injection.placeholder);
		// Beside a file, the variable can hold an earlier token.
		if (const auto earlier = caller.variable(variable.c_str()); trimmed(earlier) != *value)
			secrets.mask(trimmed(earlier), injection.placeholder);
	}
	// A value that is a part of another one is replaced after it.
	std::ranges::sort(secrets.masks_, std::greater(), [](const auto &each) { return each.first.size(); });
	return secrets;
}

Result<std::string> RunSecrets::read_value(const std::string &variable) const
{
	const auto file = files_.find(variable);
	if (file == files_.end()) {
		if (const auto value = caller_.variable(variable.c_str()); !trimmed(value).empty())
			return std::string(trimmed(value));
		const bool is_after_sudo =
			caller_.variable("SUDO_UID") && !caller_.handover && geteuid() == 0;
		return fail(ErrorKind::invalid_argument,
			    text("--secret: its variable is not set",
				 is_after_sudo ? "; sudo removes variables, so start run without sudo" : ""));
	}
	std::string value;
	const auto read_file = [&] {
		return read_regular_file(file->second).transform([&](const std::string &content) {
			value = trimmed(std::string_view(content));
		});
	};
	const auto done =
		read_as_root_.contains(variable) ? read_file() : caller_.with_file_access(read_file);
	if (done && !value.empty())
		return value;
	return fail(done ? ErrorKind::invalid_argument : done.error().kind,
		    text("--secret-file ", variable, ": ",
			 done ? file->second + " is empty" : done.error().what));
}

void RunSecrets::mask(std::string_view value, const std::string &placeholder)
{
	if (value.size() < masked_minimum_bytes)
		return;
	masks_.emplace_back(value, placeholder);
	erase_from_own_arguments(value);
}

Result<> RunSecrets::store(Client client) const
{
	for (const Injection &injection : injections)
		NW_TRY(store_value(client, injection, values_.at(injection.variable)));
	return {};
}

// A file is empty or missing for a moment while a program writes it.
std::vector<std::string> RunSecrets::renew(Client client)
{
	std::vector<std::string> warnings;
	for (const Injection &injection : injections) {
		if (!files_.contains(injection.variable))
			continue;
		std::string &current = values_[injection.variable];
		const auto done = read_value(injection.variable).and_then([&](const std::string &value) {
			return value == current ? Result<>()
						: store_value(client, injection, value).transform([&] {
							  current = value;
						  });
		});
		if (done)
			failing_.erase(injection.variable);
		else if (!failing_.insert(injection.variable).second)
			warnings.push_back("the previous value still applies: " + done.error().what);
	}
	return warnings;
}

std::string RunSecrets::masked(std::string written) const
{
	for (const auto &[value, placeholder] : masks_)
		for (std::size_t at = written.find(value); at != std::string::npos;
		     at = written.find(value, at + placeholder.size()))
			written.replace(at, value.size(), placeholder);
	return written;
}

Variables RunSecrets::masked(Variables variables) const
{
	for (auto &[name, value] : variables)
		value = masked(value);
	for (const Injection &injection : injections)
		variables[injection.variable] = injection.placeholder;
	return variables;
}

std::vector<HiddenFile> RunSecrets::hidden_files() const
{
	std::vector<HiddenFile> hidden;
	for (const Injection &injection : injections)
		if (const auto file = files_.find(injection.variable); file != files_.end())
			hidden.push_back({file->second, injection.placeholder});
	return hidden;
}

Json::Array RunSecrets::parameters() const
{
	Json::Array entries;
	for (const Injection &injection : injections)
		for (const std::string &name : injection.parameters)
			entries.emplace_back(text(injection.variable, '=', name));
	return entries;
}

std::vector<std::string> RunSecrets::unreplaced_in(const std::string &log) const
{
	std::vector<std::string> warnings;
	std::istringstream lines(
		log.substr(0, log.rfind('\n') + 1)); // The proxy may be writing the last one.
	for (std::string line; std::getline(lines, line);) {
		const std::size_t code = line.find(policy::unreplaced_code);
		if (code == std::string::npos)
			continue;
		Variables fields;
		std::istringstream words(line.substr(code));
		for (std::string word; words >> word;)
			add_variable(fields, word);
		if (const auto injection =
			    std::ranges::find(injections, fields["rule"], &Injection::variable);
		    injection != injections.end())
			warnings.push_back(unreplaced_warning(*injection, fields));
	}
	return warnings;
}

} // namespace neuwerk::cli

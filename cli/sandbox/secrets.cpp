// Replaces the values in the environment and in the arguments of the command.
#include "sandbox/secrets.h"

#include "base/crypto/crypto.h"
#include "base/spelling.h"
#include "base/text.h"

namespace neuwerk::cli {

namespace {

// A shorter value could be an ordinary word of another variable.
constexpr std::size_t masked_minimum_bytes = 8, placeholder_random_bytes = 16;

// The helper processes beside the command are copies of this one, and every user can read their arguments.
void erase_from_own_arguments(std::string_view value)
{
	const std::string arguments = SystemFiles().read("/proc/self/cmdline").value_or("");
	for (std::size_t at = arguments.find(value); at != std::string::npos;
	     at = arguments.find(value, at + 1))
		std::fill_n(program_invocation_name + at, value.size(), '*');
}

} // namespace

Result<RunSecrets> RunSecrets::read(const World &world, const RunOptions &options)
{
	RunSecrets secrets;
	for (const auto &[variable, servers] : options.secrets) {
		const std::optional<std::string> value = world.variable(variable.c_str());
		if (trimmed(value).empty())
			return fail(ErrorKind::invalid_argument, "--secret: its variable is not set; sudo removes variables, so start run without sudo");
		secrets.values_[variable] = trimmed(value);
		erase_from_own_arguments(trimmed(value));
		secrets.injections.push_back(
			{variable,
			 "neuwerk-" + crypto::to_hex(crypto::random_bytes(placeholder_random_bytes)),
			 servers});
	}
	// A value that is a part of another one is replaced after it.
	std::ranges::sort(secrets.injections, std::greater(),
			  [&](const Injection &each) { return secrets.values_[each.variable].size(); });
	return secrets;
}

Result<> RunSecrets::store(Client client) const
{
	for (const Injection &injection : injections) {
		const Json secret = Json::object(
			{{"value", values_.at(injection.variable)}, {"hosts", injection.hosts()}});
		if (const auto stored =
			    client.send_json("PUT", "/api/v1/secrets/" + injection.variable, secret);
		    !stored)
			return fail(stored.error().kind,
				    text("--secret ", injection.variable, ": ", stored.error().what));
	}
	return {};
}

std::string RunSecrets::masked(std::string written) const
{
	for (const Injection &injection : injections)
		if (const std::string &value = values_.at(injection.variable);
		    value.size() >= masked_minimum_bytes)
			for (std::size_t at = written.find(value); at != std::string::npos;
			     at = written.find(value, at + injection.placeholder.size()))
				written.replace(at, value.size(), injection.placeholder);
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

} // namespace neuwerk::cli

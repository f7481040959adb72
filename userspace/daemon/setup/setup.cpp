// Runs the setup dialogue: it asks questions, shows the plan, and writes the file after confirmation.
#include "daemon/setup/setup.h"

#include "base/spelling.h"
#include "base/text.h"
#include "daemon/setup/setup_plan.h"

#include <algorithm>
#include <iomanip>
#include <istream>
#include <optional>
#include <ostream>

namespace neuwerk::daemon {

namespace {

constexpr int name_columns = 16;
constexpr mode_t config_mode = 0644;

std::unexpected<Error> unchanged(ErrorKind kind, std::string_view why)
{
	return fail(kind, text("nothing was changed: ", why));
}

// Returns nullopt at the end of the input.
std::optional<std::string> ask(std::istream &answers, std::ostream &out, const std::string &question)
{
	out << question << std::flush;
	std::string line;
	return std::getline(answers, line) ? std::optional(std::string(trimmed(line))) : std::nullopt;
}

void list_interfaces(const SetupHost &host, std::ostream &out)
{
	for (const SetupInterface &each : host.interfaces) {
		out << std::left << std::setw(name_columns) << each.name;
		for (const std::string &address : each.addresses)
			out << ' ' << address;
		out << (each.addresses.empty() ? " no address" : "")
		    << (each.has_default_route ? ", default route" : "")
		    << (each.master.empty() ? "" : ", belongs to " + each.master) << '\n';
	}
}

// Empty unless exactly one fits.
std::string suggestion(const SetupHost &host, const SetupWish &request, bool has_default_route)
{
	std::vector<std::string> fitting;
	for (const SetupInterface &each : host.interfaces)
		if (each.has_default_route == has_default_route && each.master.empty() &&
		    each.name != request.inside && each.name != request.outside &&
		    each.name != request.management)
			fitting.push_back(each.name);
	return fitting.size() == 1 ? fitting.front() : "";
}

Result<> ask_for_interfaces(SetupWish &request, const SetupHost &host, std::istream *answers,
			    std::ostream &out)
{
	if (!request.inside.empty() && !request.outside.empty())
		return {};
	list_interfaces(host, out);
	if (!answers)
		return unchanged(ErrorKind::invalid_argument,
				 "without a terminal, specify --inside and --outside");
	for (const bool is_outside : {true, false}) {
		const char *role = is_outside ? "outside" : "inside";
		const std::string suggested = suggestion(host, request, is_outside);
		for (std::string &name = is_outside ? request.outside : request.inside; name.empty();) {
			const auto answer = ask(*answers, out,
						text("Which interface leads to the ",
						     is_outside ? "internet" : "clients", " (", role, ")? ",
						     suggested.empty() ? "" : text('[', suggested, "] ")));
			if (!answer)
				return unchanged(ErrorKind::unavailable, "no answer");
			const auto found = find_interface(host, role, answer->empty() ? suggested : *answer);
			if (found)
				name = found->name;
			else
				out << found.error().what << '\n';
		}
	}
	return {};
}

void show(const SetupPlan &plan, const SetupWish &request, const std::string &path, std::ostream &out)
{
	out << path << " will be:\n\n"
	    << plan.config << "\nOnce neuwerkd runs, traffic is blocked from " << request.inside << " to "
	    << request.outside
	    << " until a policy allows it.\nKernel IP forwarding is disabled on all interfaces of this "
	       "host.\n";
	for (const std::string &warning : plan.warnings)
		out << "warning: " << warning << '\n';
}

Result<> confirm(std::istream *answers, std::ostream &out)
{
	if (!answers)
		return unchanged(ErrorKind::invalid_argument, "without a terminal, confirm with --yes");
	const std::string answer = lower(ask(*answers, out, "Write it? [y/N] ").value_or(""));
	return answer == "y" || answer == "yes" ? Result<>() : unchanged(ErrorKind::unavailable, "no yes");
}

} // namespace

Result<> set_up(Files &files, const std::string &config_path, SetupWish request, const SetupHost &host,
		std::istream *answers, std::ostream &out)
{
	const auto before = files.read(config_path);
	if (!before && before.error().kind != ErrorKind::not_found)
		return std::unexpected(before.error());
	NW_TRY(ask_for_interfaces(request, host, answers, out));
	const auto plan = NW_TRY(plan_setup(request, host));
	if (before == plan.config) {
		out << config_path << " is already up to date\n";
		return {};
	}
	show(plan, request, config_path, out);
	const std::string aside = config_path + ".before-setup";
	if (before && !request.may_replace)
		return unchanged(
			ErrorKind::conflict,
			text(config_path, " exists: use --replace, which saves the old file as ", aside));
	Result<> done = request.is_confirmed ? Result<>() : confirm(answers, out);
	if (done)
		done = before ? write_whole(files, aside, *before)
			      : make_directories(directory_of(config_path));
	if (done)
		done = write_whole(files, config_path, plan.config, config_mode);
	if (done)
		out << "written. Next: "
		    << (before ? "systemctl restart neuwerkd" : "systemctl enable --now neuwerk.target")
		    << '\n';
	return done;
}

} // namespace neuwerk::daemon

// Implements `neuwerkctl policy presets`.
#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/syntax/preset_report.h"
#include "policy_document.h"

#include <boost/json.hpp>

namespace neuwerk::cli {

namespace {

Result<Json> preset_list(const Session &session)
{
	if (session.words.has("--offline"))
		return Json::parse(boost::json::serialize(
			boost::json::object{{"items", hosts::PresetReport().items()}}));
	return session.client()
		.send({.method = "GET", .path = policy_path + "/presets", .patience = policy_patience})
		.transform([](Answer &&answer) { return std::move(answer.json); });
}

// Returns a text such as "ci/python, ci/docs and 7 more".
std::string users_of_preset(const Json &preset, std::size_t limit_count)
{
	std::string users;
	std::size_t count = 0;
	for (const Json &use : preset["used_by"].items())
		if (count < limit_count)
			users += text(count++ == 0 ? "" : ", ", use["group"].text(), '/', use["rule"].text());
	const std::uint64_t total = preset["used_by_total"].number();
	return total > count ? text(users, " and ", total - count, " more") : users;
}

std::string preset_details(const Json &preset)
{
	std::string out = text('@', preset["name"].text(), ": ", preset["description"].text(), "\nHosts:\n");
	for (const Json &host : preset["hosts"].items())
		out += text("  ", host.text(), '\n');
	out += text("Usual TCP ports: ", preset["ports"].text(), "\nNote: ", preset["note"].text(),
		    "\nSources:\n");
	for (const Json &source : preset["sources"].items())
		out += text("  ", source.text(), '\n');
	if (!preset["replacement_notice"].is_null())
		out += preset["replacement_notice"].text() + '\n';
	const std::string users = users_of_preset(preset, SIZE_MAX);
	return users.empty() ? out : text(out, "Used by: ", users, '\n');
}

Result<> show_preset(const Session &session, const Json::Array &presets)
{
	const std::string written = lower(session.words.get("NAME"));
	const std::string name = written.starts_with('@') ? written.substr(1) : written;
	std::string known;
	for (const Json &preset : presets) {
		if (preset["name"].text() == name) {
			session.print(session.is_table() ? preset_details(preset)
							 : structured(preset, session.style.format));
			return {};
		}
		known += text(known.empty() ? "@" : ", @", preset["name"].text());
	}
	return fail(ErrorKind::not_found,
		    text(quoted('@' + name), " is not a preset: the presets are ", known));
}

Result<> list_presets(const Session &session)
{
	constexpr std::size_t row_user_limit_count = 3;
	const auto list = NW_TRY(preset_list(session));
	const Json::Array &presets = list["items"].items();
	if (session.words.has("NAME"))
		return show_preset(session, presets);
	const bool has_policy = !session.words.has("--offline");
	std::vector<std::string> head{"PRESET", "HOSTS", "DESCRIPTION"};
	if (has_policy)
		head.emplace_back("USED BY");
	Table table(head);
	for (const Json &preset : presets) {
		const std::string users = users_of_preset(preset, row_user_limit_count);
		const bool is_replaced = !preset["replaced_by"].is_null();
		std::vector<std::string> row{'@' + preset["name"].text(),
					     text(preset["hosts"].items().size()),
					     is_replaced ? "replaced by @" + preset["replaced_by"].text()
							 : preset["description"].text()};
		if (has_policy)
			row.push_back(users.empty() ? "-" : users);
		table.add(std::move(row));
		if (is_replaced && !users.empty())
			session.warn(text(preset["replacement_notice"].text(),
					  "; these rules keep the old hosts: ", users));
	}
	session.print(session.is_table() ? table.text() : structured(list, session.style.format));
	return {};
}

} // namespace

std::vector<Handler> policy_presets_handlers()
{
	return {{.words = "policy presets", .run = list_presets}};
}

} // namespace neuwerk::cli

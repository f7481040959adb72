// Reads the result of a policy write from the response headers.
#include "client/policy_outcome.h"

#include "base/address.h"
#include "base/text.h"

#include <set>

namespace neuwerk::cli {

namespace {

Json::Array list_of(const Response &response, const char *header)
{
	Json::Array list;
	std::set<std::string> known;
	for (std::string &value : response.all(header))
		if (known.insert(value).second)
			list.emplace_back(std::move(value));
	return list;
}

} // namespace

Json outcome_of(const Response &response)
{
	const auto number = [&](const char *name) {
		const auto value = parse_number(response.header(name), ~std::uint64_t{0});
		return Json(value ? *value : std::uint64_t{0});
	};
	const bool is_unchanged = response.header("x-neuwerk-unchanged") == "true";
	const std::string activation = response.header("x-neuwerk-activation");
	return Json::object({{"revision", number("x-neuwerk-revision")},
			     {"generation", number("x-neuwerk-generation")},
			     {"activation", activation.empty() ? "enforced" : activation},
			     {"unchanged", is_unchanged},
			     {"not_enforced_by", list_of(response, "x-neuwerk-not-enforced-by")},
			     {"warnings", list_of(response, "x-neuwerk-warning")}});
}

std::string warnings_text(const Json &warnings)
{
	std::string out;
	constexpr std::string_view route = "POST /api/v1/policy/validate"; // as the API's warnings spell it
	std::set<std::string> known;
	for (const Json &warning : warnings.items()) {
		std::string words = warning.text();
		if (const auto at = words.find(route); at != std::string::npos)
			words.replace(at, route.size(), "`neuwerkctl policy validate`");
		if (known.insert(words).second)
			out += text("warning: ", words, '\n');
	}
	return out;
}

std::string outcome_text(const Json &outcome)
{
	std::string out = text("policy revision ", outcome["revision"].number());
	if (outcome["activation"].text() == "pending")
		out += " is committed, but not enforced yet: see `neuwerkctl policy status`\n";
	else
		out += text(outcome["unchanged"].truth() ? " was already active, generation "
							 : " is active, generation ",
			    outcome["generation"].number(), '\n');
	for (const Json &member : outcome["not_enforced_by"].items())
		out += text("not enforced on node ", member.text(), '\n');
	return out + warnings_text(outcome["warnings"]);
}

} // namespace neuwerk::cli

// Prints the declared keys of config.yaml and the policy schema as JSON, for scripts/lib/config_page.py.
#include "base/text.h"
#include "client/client.h"
#include "controller/config/section.h"
#include "daemon/components.h"
#include "policy/language/language.h"

#include <iostream>

using namespace neuwerk;
using cli::Json;

namespace {

Json json_of(const daemon::ConfigKey &key)
{
	constexpr std::array statuses{"current", "earlier", "ignored"},
		appliers{"restart", "reload", "uninstall"};
	const auto &[path, value, meaning, options] = key;
	Json::Array aliases(options.aliases.begin(), options.aliases.end());
	if (!options.shown_as.empty())
		aliases.emplace_back(options.shown_as);
	return Json::object({{"path", path},
			     {"words", value.words},
			     {"schema", Json::parse(value.schema).value()},
			     {"limit", std::uint64_t{value.limit}},
			     {"value", value.shown.value_or("null")},
			     {"fallback", options.fallback.empty() ? options.otherwise : options.fallback},
			     {"meaning", meaning},
			     {"aliases", aliases},
			     {"status", statuses.at(static_cast<std::size_t>(options.status))},
			     {"applied_by", appliers.at(static_cast<std::size_t>(options.applied_by))}});
}

} // namespace

int main() // NOLINT(bugprone-exception-escape): a schema that is not JSON must stop the generator
{
	Json::Array keys;
	for (const daemon::ConfigKey &key : daemon::declared_keys(daemon::config_sections()))
		keys.push_back(json_of(key));
	Json schemas = Json::object();
	for (const auto &[name, schema] : policy::schemas())
		schemas.set(name, Json::parse(schema).value());
	const Json openapi = Json::object({{"components", Json::object({{"schemas", schemas}})}});
	std::cout << Json::object({{"keys", keys}, {"policy", cli::policy_schema(openapi)}}).compact()
		  << '\n';
}

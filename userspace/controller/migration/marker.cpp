// The marker and the report in it as JSON.
#include "controller/migration/marker.h"

#include "base/text.h"

#include <boost/json.hpp>

namespace neuwerk::migration {

namespace json = boost::json;

namespace {

constexpr const char *version = "local-seed-v1";

json::object object_of(const Report &report)
{
	json::object object{{"migrated", report.migrated},
			    {"skipped_reason", nullptr},
			    {"policies_seeded", report.policies_seeded},
			    {"service_accounts_seeded", report.service_accounts_seeded},
			    {"tokens_seeded", report.tokens_seeded},
			    {"integrations_seeded", report.integrations_seeded},
			    {"sso_providers_seeded", report.sso_providers_seeded},
			    {"api_keyset_source", report.api_keyset_source},
			    {"http_ca_seeded", report.http_ca_seeded},
			    {"intercept_ca_seeded", report.intercept_ca_seeded}};
	if (report.skipped_reason)
		object["skipped_reason"] = *report.skipped_reason;
	return object;
}

// Boost.JSON throws on a missing member or another type.
Report report_of(const json::value &value)
{
	const auto count = [&](const char *member) { return value.at(member).to_number<std::size_t>(); };
	Report report;
	report.migrated = value.at("migrated").as_bool();
	if (value.at("skipped_reason").is_string())
		report.skipped_reason = std::string(value.at("skipped_reason").as_string());
	report.policies_seeded = count("policies_seeded");
	report.service_accounts_seeded = count("service_accounts_seeded");
	report.tokens_seeded = count("tokens_seeded");
	report.integrations_seeded = count("integrations_seeded");
	report.sso_providers_seeded = count("sso_providers_seeded");
	report.api_keyset_source = std::string(value.at("api_keyset_source").as_string());
	report.http_ca_seeded = value.at("http_ca_seeded").as_bool();
	report.intercept_ca_seeded = value.at("intercept_ca_seeded").as_bool();
	return report;
}

} // namespace

std::string to_json(const Report &report)
{
	return json::serialize(object_of(report));
}

std::string to_json(const Marker &marker)
{
	return json::serialize(json::object{{"version", version},
					    {"timestamp", marker.timestamp},
					    {"node_id", marker.node_id},
					    {"forced", marker.forced},
					    {"report", object_of(marker.report)}});
}

std::optional<Marker> marker_of(std::string_view text)
{
	try {
		const json::value tree = json::parse(text);
		return Marker{.timestamp = std::string(tree.at("timestamp").as_string()),
			      .node_id = std::string(tree.at("node_id").as_string()),
			      .forced = tree.at("forced").as_bool(),
			      .report = report_of(tree.at("report"))};
	} catch (const std::exception &) {
		return std::nullopt;
	}
}

Result<std::optional<Marker>> load_marker(Files &files, const std::string &path)
{
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return std::nullopt;
	if (!content)
		return std::unexpected(content.error());
	// The earlier implementation's own, say: that it is there is what counts.
	return marker_of(*content).value_or(Marker{});
}

Result<> save_marker(Files &files, const std::string &path, const Marker &marker)
{
	return make_directories(directory_of(path)).and_then([&] {
		return write_whole(files, path, to_json(marker) + '\n', 0644);
	});
}

} // namespace neuwerk::migration

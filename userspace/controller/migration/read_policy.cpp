// The policy: {"policy": document, "compat": {id, created_at, name?, mode, active}}, spec/cluster.md §2.5.
#include "controller/migration/plan.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/identity.h"
#include "base/json_fields.h"

#include <utility>

namespace neuwerk::migration {

namespace {

constexpr std::string_view policy_name = "local-policy-store/policy.json";
constexpr const char *nil_uuid = "00000000-0000-0000-0000-000000000000";
constexpr const char *own_name = "neuwerkd";

// An inactive policy was not enforced: neither is it here.
std::string mode_of(const json::object &compat)
{
	const json::value *active = compat.if_contains("active");
	if (active && active->is_bool() && !active->get_bool())
		return "disabled";
	return json_fields::text_member(compat, "mode").value_or("enforce");
}

// Directories of the earlier implementation's first versions have one file for each of several policies.
Result<> refuse_first_versions(const OldDirectory &directory)
{
	const auto active = directory.object("local-policy-store/active.json");
	if (!active)
		return std::unexpected(active.error());
	if (*active)
		return damaged((*active)->path,
			       text("there without ", policy_name,
				    ": written by an early version: start the last version of the earlier "
				    "implementation once, it converts it"));
	return {};
}

} // namespace

Result<> read_policy(Reading &reading)
{
	const auto file = reading.directory.object(policy_name);
	if (!file)
		return std::unexpected(file.error());
	if (!*file)
		return refuse_first_versions(reading.directory);
	const JsonFile &found = **file;
	const json::value *document = found.content.if_contains("policy");
	if (!document || !document->is_object())
		return damaged(found.path, "no object 'policy': restore it from a backup");
	const json::value *compat_value = found.content.if_contains("compat");
	const json::object compat =
		compat_value && compat_value->is_object() ? compat_value->get_object() : json::object();
	api::PolicyRecord record;
	record.id = json_fields::text_member(compat, "id").value_or(nil_uuid);
	record.created_at = json_fields::text_member(compat, "created_at").value_or("1970-01-01T00:00:00Z");
	if (std::string name = json_fields::text_member(compat, "name").value_or(""); !name.empty())
		record.name = std::move(name);
	record.mode = mode_of(compat);
	record.author = own_name;
	record.source = "import";
	record.message = text("taken over from ", found.path);
	record.time = format_time(reading.order.now_ms);
	auto kept = reading.order.policy.accept({.document = json::serialize(*document),
						 .author = record.author,
						 .message = record.message,
						 .source = record.source,
						 .name = record.name,
						 .mode = record.mode});
	if (!kept)
		return fail(kept.error().kind, text(found.path, ": ", kept.error().what));
	record.document = std::move(*kept);
	reading.plan.policy = std::move(record);
	reading.plan.policy_file = found.path;
	reading.plan.report.policies_seeded = 1;
	return {};
}

} // namespace neuwerk::migration

// Summarises the records, the metrics and the log as counts, names and states, without secrets.
#include "controller/diagnosis/sysdump_summaries.h"

#include "base/timestamps.h"
#include "controller/diagnosis/redaction.h"
#include "store/identity/identity.h"
#include "store/records/records.h"

#include <boost/json.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// Returns the records under one prefix that are JSON objects.
std::vector<json::object> objects_of(const std::vector<state::Record> &records, std::string_view prefix)
{
	std::vector<json::object> objects;
	for (const state::Record &record : records) {
		if (!record.key.starts_with(prefix))
			continue;
		boost::system::error_code error;
		json::value value = json::parse(record.value, error);
		if (!error && value.is_object())
			objects.push_back(value.as_object());
	}
	return objects;
}

json::value member(const json::object &object, std::string_view name)
{
	const auto *value = object.if_contains(name);
	return value ? *value : json::value();
}

std::uint64_t count_of(const std::vector<state::Record> &records, std::string_view prefix)
{
	return static_cast<std::uint64_t>(std::ranges::count_if(
		records, [&](const state::Record &record) { return record.key.starts_with(prefix); }));
}

json::object accounts_summary(const std::vector<state::Record> &records)
{
	const auto tokens = objects_of(records, records::key::tokens);
	json::array accounts;
	for (const json::object &account : objects_of(records, records::key::accounts)) {
		std::uint64_t token_count = 0, active_count = 0;
		for (const json::object &token : tokens)
			if (member(token, "service_account_id") == member(account, "id")) {
				token_count++;
				active_count += member(token, "status") == "active";
			}
		accounts.push_back({{"id", member(account, "id")},
				    {"name", member(account, "name")},
				    {"status", member(account, "status")},
				    {"created_at", member(account, "created_at")},
				    {"token_count", token_count},
				    {"active_token_count", active_count}});
	}
	return {{"account_count", accounts.size()},
		{"token_count", tokens.size()},
		{"accounts", std::move(accounts)}};
}

json::object integrations_summary(const std::vector<state::Record> &records)
{
	json::array integrations;
	for (const json::object &each : objects_of(records, records::key::integrations))
		integrations.push_back({{"id", member(each, "id")},
					{"created_at", member(each, "created_at")},
					{"name", member(each, "name")},
					{"kind", member(each, "kind")},
					{"api_server_url", member(each, "api_server_url")},
					{"token_configured", true}}); // a record has one
	return {{"count", integrations.size()}, {"integrations", std::move(integrations)}};
}

json::value api_auth_summary(const std::vector<state::Record> &records)
{
	const auto sets = objects_of(records, records::key::signing_keys);
	if (sets.empty())
		return nullptr;
	json::array keys;
	const json::value active = member(sets.front(), "active_kid"), list = member(sets.front(), "keys");
	if (const auto *array = list.if_array())
		for (const json::value &key : *array)
			if (const auto *object = key.if_object())
				keys.push_back({{"kid", member(*object, "kid")},
						{"created_at", member(*object, "created_at")},
						{"status", member(*object, "status")},
						{"signing", member(*object, "kid") == active}});
	return json::object{{"active_kid", active}, {"key_count", keys.size()}, {"keys", std::move(keys)}};
}

json::object policy_summary(const std::vector<state::Record> &records)
{
	std::string_view newest; // Keys ascend, and the key of a document contains its revision.
	for (const state::Record &record : records)
		if (record.key.starts_with(records::key::policy_documents))
			newest = record.value;
	boost::system::error_code error;
	const json::value document = json::parse(newest, error);
	const auto *policy = document.if_object();
	if (!policy)
		return {{"present", false}, {"source_group_count", 0}};
	const json::value groups = member(*policy, "source_groups");
	return {{"present", true},
		{"default_policy", member(*policy, "default_policy")},
		{"source_group_count", groups.is_array() ? groups.as_array().size() : 0}};
}

json::array metrics_attempts(const SysdumpSources &sources, const SysdumpCollector &collector)
{
	json::array attempts;
	for (const SupportFile &answer : sources.answers) {
		if (!answer.path.ends_with(".prom"))
			continue;
		const std::string fault = collector.fault_of(answer);
		json::object attempt{{"name", "metrics"},
				     {"url", "/metrics"},
				     {"archive_path", answer.path},
				     {"success", fault.empty()}};
		if (!fault.empty())
			attempt["note"] = fault;
		attempts.push_back(std::move(attempt));
	}
	return attempts;
}

// `owner` is "local", or "cluster" if the records are replicated.
json::object state_summary(const SysdumpSources &sources, const std::vector<state::Record> &records,
			   const std::string &owner, const json::array &attempts)
{
	const auto success_count = std::ranges::count_if(
		attempts, [](const json::value &attempt) { return attempt.at("success").as_bool(); });
	json::object summary{{"generated_at", format_time(sources.now_ms)},
			     {"mode_guess", owner},
			     {"node_id", sources.node_id},
			     {"local_policy_count", 0},
			     {"local_service_account_count", 0},
			     {"local_token_count", 0},
			     {"local_integration_count", 0},
			     {"audit_finding_count", sources.finding_count},
			     {"cluster_present", static_cast<bool>(sources.cluster)},
			     {"metrics_success_count", success_count}};
	summary[owner + "_policy_count"] = count_of(records, records::key::policy_state);
	summary[owner + "_service_account_count"] = count_of(records, records::key::accounts);
	summary[owner + "_token_count"] = count_of(records, records::key::tokens);
	summary[owner + "_integration_count"] = count_of(records, records::key::integrations);
	return summary;
}

json::object configuration_summary(const std::vector<state::Record> &records, const std::string &owner)
{
	json::object summary{{"local_http_ca_present", false}, {"local_intercept_ca_present", false}};
	summary[owner + "_http_ca_present"] = count_of(records, records::key::http_ca_certificate) > 0;
	summary[owner + "_intercept_ca_present"] =
		count_of(records, records::key::intercept_ca_certificate) > 0;
	summary[owner + "_api_auth"] = api_auth_summary(records);
	return summary;
}

json::object storage_summary(const state::Store &store)
{
	const auto status = store.status();
	const auto size = store.size();
	return {{"term", status.term},
		{"last_log_index", status.last_index},
		{"last_applied_index", status.applied_index},
		{"accepts_writes", status.accepts_writes},
		{"detail", status.detail},
		{"log_bytes", size.log_bytes},
		{"state_bytes", size.state_bytes},
		{"record_count", size.record_count}};
}

} // namespace

void add_summaries(const SysdumpSources &sources, const std::vector<state::Record> &records,
		   SysdumpCollector &collector)
{
	const std::string owner = sources.cluster ? "cluster" : "local";
	const json::array attempts = metrics_attempts(sources, collector);
	const auto add = [&](std::string_view name, const json::object &object) {
		collector.summary(name, json::serialize(object));
	};
	add("state.json", state_summary(sources, records, owner, attempts));
	add("policies.json", {{owner, policy_summary(records)}});
	add("service-accounts.json", {{owner, accounts_summary(records)}});
	add("integrations.json", {{owner, integrations_summary(records)}});
	add("audit.json", {{"finding_count", sources.finding_count}});
	add("metrics.json", {{"attempts", attempts}});
	add("configuration.json", configuration_summary(records, owner));
	add("storage.json", storage_summary(sources.store));
	collector.summary("records.json", redacted_listing(records));
}

} // namespace neuwerk::daemon

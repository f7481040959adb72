// Checks a document against the language, the cluster, this node and its own tests.
#include "controller/policy/prepared_policy.h"

#include "base/heap.h"
#include "base/saved_text.h"
#include "controller/policy/completed_document.h"
#include "controller/policy/effective_policy.h"
#include "controller/policy/failing_tests.h"
#include "controller/policy/interpretation.h"
#include "controller/policy/policy_checks.h"
#include "policy/conversion.h"
#include "policy/dns/connection.h"
#include "policy/grant_sets.h"

#include <algorithm>
#include <iterator>

namespace neuwerk::daemon {

namespace {

// The document comes from an earlier revision or installation, not from the client.
bool is_record(const PolicyWrite &write)
{
	return write.source == "rollback" || write.source == "import";
}

bool inherits_tests(const PolicyWrite &write, const std::optional<CompletedDocument> &completed)
{
	return write.target || is_record(write) ||
	       (completed && std::ranges::find(completed->kept, "tests") != completed->kept.end());
}

// Returns no tests if the record cannot be read or compiled.
PolicyTests failing_tests_of(const PolicyRecord &record, const PolicyRepository *repository,
			     const policy::Compile &compile)
{
	const PolicyRecord loaded = record.document.empty() && repository
					    ? repository->at(record.revision).value_or(record)
					    : PolicyRecord();
	return policy::parse((record.document.empty() ? loaded : record).document, policy::Syntax::json)
		.and_then([&](const model::Policy &written) {
			return compile(written).transform([&](const policy::CompiledPolicy &compiled) {
				return failing_tests(written, compiled);
			});
		})
		.value_or(PolicyTests());
}

// Only the rule of a single-rule edit is new, and RuleEditor has checked it. A node that refused its first
// file would forward nothing at all.
policy::Conversion conversion_of(const PolicyWrite &write, const PolicyRecord &current)
{
	if (is_record(write) || write.target)
		return policy::Conversion::none;
	const bool is_loaded = write.source == "init" || write.source == "file" || write.source == "url";
	return is_loaded && current.revision == 0 ? policy::Conversion::disable_misleading
						  : policy::Conversion::refuse_misleading;
}

policy::Terms parse_options(const PolicyWrite &write, const PolicyConfig &config, const PolicyRecord &current)
{
	return {.default_if_absent = config.default_allow ? model::Action::allow : model::Action::deny,
		.group_mode = write.default_group_mode.value_or(""),
		.writer = is_record(write)         ? policy::Writer::record
			  : is_from_program(write) ? policy::Writer::client
						   : policy::Writer::person,
		.binds_strictly = config.binds_strictly || is_record(write) || write.target,
		.conversion = conversion_of(write, current)};
}

// Empty for a generated document: JSON, one that is very large, or one that a legacy route completes. Older
// members print the text of a revision in language 1, so it must not have the newer keys.
std::string yaml_of(const PolicyWrite &write, const Interpreted &accepted)
{
	constexpr std::size_t limit_bytes = 4 << 20;
	if (!write.is_yaml || write.default_group_mode || write.document.size() > limit_bytes)
		return {};
	std::string converted;
	const std::string written(utf8_of(write.document, converted).value_or(""));
	if (accepted.language != policy::language_version)
		return accepted.has_new_keys ? policy::yaml_in_language_1(written) : written;
	return accepted.is_converted ? policy::yaml_with_conversions(written, accepted.stored) : written;
}

void warn_of_disabled_features(PreparedPolicy &prepared, const Config &config)
{
	if (config.dns_upstreams.empty() && !config.dataplane.ports.empty() &&
	    std::ranges::any_of(prepared.compiled.effective(prepared.effective).source_groups,
				policy::has_name_rules))
		prepared.warnings.emplace_back(text(
			std::ranges::any_of(prepared.effective.source_groups, policy::has_name_rules)
				? "hosts or dns_hostname allows"
				: "the hostnames in sets and feeds match",
			" no traffic on this node: the DNS proxy is off because dns.upstreams is not set"));
	if (!config.dataplane.ipv6 && !config.dataplane.ports.empty() &&
	    !std::ranges::all_of(prepared.effective.source_groups, [](const model::SourceGroup &group) {
		    return are_ipv4(group.sources.prefixes);
	    }))
		prepared.warnings.emplace_back(
			"traffic from IPv6 sources is not forwarded by this node: dataplane.ipv6 is off");
}

} // namespace

bool is_from_program(const PolicyWrite &write)
{
	return write.source == "admin-api" && !write.is_yaml && !write.is_by_hand;
}

Result<PreparedPolicy> prepare_policy(const PolicyCompiler &compiler, const CurrentRevision &current,
				      const PolicyWrite &write, const PolicyConfig &config)
{
	NW_TRY(read_record_mode(write.mode));
	const auto completed = is_from_program(write) && !write.target
				       ? completed_document(write.document, current.state.record.document)
				       : std::nullopt;
	const std::string imported =
		write.source == "import" ? policy::from_stored(std::string(write.document)) : "";
	const PolicyRecord &record = current.state.record;
	auto accepted = NW_TRY(interpret(completed          ? completed->json
					 : imported.empty() ? write.document
							    : imported,
					 write.is_yaml ? policy::Syntax::yaml : policy::Syntax::json,
					 parse_options(write, config, record), record, current.repository));
	give_back_if_large(write.document.size()); // the memory of the parse tree
	std::vector<std::string> set_warnings = compiler.sets.prepare(accepted.policy);
	auto compiled = NW_TRY(compiler.compile(accepted.policy, config, compiler.facts));
	const policy::Compile compile_other = [&](const model::Policy &other) {
		return compiler.compile(other, config, compiler.facts);
	};
	const auto tolerated = [&] {
		return is_from_program(write)
			       ? failing_tests_of(current.state.record, current.repository, compile_other)
			       : PolicyTests();
	};
	// Failing tests come first, because a response carries only the first warnings.
	auto warnings =
		NW_TRY(inherits_tests(write, completed) || accepted.is_unchanged || accepted.is_converted
			       ? inherited_test_warnings(accepted.policy, compiled)
			       : check_sent_tests(accepted.policy, compiled, tolerated));
	std::ranges::move(set_warnings, std::back_inserter(warnings));
	std::ranges::move(texts_of(accepted.warnings), std::back_inserter(warnings));
	std::string yaml = yaml_of(write, accepted);
	PreparedPolicy prepared{std::move(accepted.policy), compiled,          std::move(accepted.stored),
				std::move(warnings),        accepted.language, std::move(yaml)};
	add_findings(prepared.warnings, prepared.effective, compiled, compile_other, compiler);
	warn_of_disabled_features(prepared, compiler.config);
	if (write.mode == "enforce")
		return prepared;
	prepared.effective = effective_policy(std::move(prepared.effective), write.mode, config);
	prepared.compiled = NW_TRY(compiler.compile(prepared.effective, config, compiler.facts));
	return prepared;
}

Result<PolicyReview> review_policy(const PolicyCompiler &compiler, const CurrentRevision &current,
				   std::string_view document, policy::Syntax syntax, bool is_by_hand)
{
	const LargeWork work(document.size());
	PolicyWrite write{.document = {}, .author = {}, .message = {}};
	write.is_yaml = syntax == policy::Syntax::yaml;
	write.is_by_hand = is_by_hand;
	const PolicyRecord &record = current.state.record;
	const auto accepted =
		interpret(document, syntax, parse_options(write, compiler.config.policy, record), record,
			  current.repository);
	if (!accepted && accepted.error().kind == ErrorKind::conflict)
		return PolicyReview{.warnings = {}, .not_enforceable = {accepted.error().what}};
	if (!accepted)
		return std::unexpected(accepted.error());
	PolicyReview review{.warnings = texts_of(accepted->warnings), .not_enforceable = {}};
	const auto compiled = compiler.compile(accepted->policy);
	if (!compiled) {
		review.not_enforceable.push_back(compiled.error().what);
		return review;
	}
	add_findings(
		review.warnings, accepted->policy, *compiled,
		[&](const model::Policy &other) { return compiler.compile(other); }, compiler);
	for (const policy::TestResult &result : names::run_all_tests(accepted->policy, *compiled))
		if (!result.passed)
			review.not_enforceable.push_back(
				text("policy test '", result.name, "' fails: ", result.what));
	return review;
}

} // namespace neuwerk::daemon

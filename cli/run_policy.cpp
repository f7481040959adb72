// Leaves parsing and editing to the appliance, so that a file means the same as on a gateway.
#include "run_policy.h"

#include "base/text.h"
#include "denials/advice.h"
#include "denials/extension.h"
#include "relay/addresses.h"

#include <algorithm>
#include <filesystem>

namespace neuwerk::cli {

namespace {

constexpr const char *json_type = "application/json";

std::vector<std::string> policy_paths(const Words &words)
{
	std::vector<std::string> paths;
	for (const std::string &path : words.all("--policy"))
		if (std::ranges::count(paths, path) == 0)
			paths.push_back(path);
	return paths;
}

Result<Document> read_named(const Session &session, const std::string &path)
{
	Words words;
	words.add("FILE", path);
	return read_document(Session(session.world, std::move(words), session.style, nullptr));
}

Result<Json> stored_form(const Session &session, const Document &document)
{
	return send_document(session, document, "POST", policy_path + "/validate?document=true")
		.transform([](const Answer &answer) { return answer.json["document"]; });
}

// An edit of the text keeps the comments. A YAML anchor can give it a wider effect, so it is checked.
Result<std::string> text_of(const Session &session, const Document &source, const Extension &extension,
			    bool is_json)
{
	const auto expected =
		NW_TRY(stored_form(session, {source.name, extension.document.compact(), json_type}));
	auto edited = yaml::insert_items(source.text, {extension.insertion});
	const auto actual = edited.and_then([&](const std::string &written) {
		return stored_form(session, {source.name, written, is_json ? json_type : "application/yaml"});
	});
	if (actual && actual->compact() == expected.compact())
		return edited;
	if (source.text.contains('#'))
		session.warn(text("--learn: the comments of ", source.name,
				  " are not kept, because the rules cannot be added to its text"));
	return structured(expected, is_json ? Format::json : Format::yaml);
}

void warn_about_files(const Session &session, const CommandPolicy &policy)
{
	if (policy.files.size() > 1)
		session.world.error(
			text("neuwerkctl: combining ", policy.files.size(),
			     " policy files: each adds what it allows, and a deny rule in any of them wins",
			     policy.reorders_rules() ? ", also over an earlier allow rule of its own file\n"
						     : "\n"));
	for (const PolicyFile &file : policy.files) {
		if (file.groups.empty() && !file.document["source_groups"].items().empty())
			session.warn(text(file.name, ": no group applies to the command, whose address is ",
					  relay::command_address));
		if (file.opens_ipv6_unnoticed() && relay::has_ipv6_route())
			session.warn(
				text(file.name,
				     " also reaches IPv6 servers; add ::/0 to its sources to confirm that, "
				     "or to the dst_cidrs of a deny rule to prevent it"));
		for (const char *key : {"inbound", "inject"})
			if (!file.document[key].items().empty())
				session.warn(
					text(file.name, ": run ignores `", key, "`; use ",
					     key == std::string_view("inject") ? "--secret" : "--publish"));
	}
}

} // namespace

Result<> RunPolicy::read_files()
{
	std::vector<Document> documents;
	const bool is_first_time = watched_.empty();
	for (const std::string &path : policy_paths(session_.words)) {
		if (is_first_time)
			(void)watched_.emplace_back(path).has_changed();
		const auto read = [&] {
			return read_named(session_, path).transform([&](Document each) {
				documents.push_back(std::move(each));
			});
		};
		const bool reloads = session_.words.has("--reload");
		if (auto checked = reloads ? caller_.check_out_of_reach(path) : Result<>(); !checked)
			return fail(checked.error().kind, "--reload: " + checked.error().what);
		NW_TRY(caller_.with_file_access(read));
	}
	documents_ = std::move(documents);
	return {};
}

Result<> RunPolicy::parse_files()
{
	policy.files.clear();
	for (const Document &document : documents_) {
		const auto stored = NW_TRY(stored_form(session_, document));
		policy.files.emplace_back(document.name, stored);
	}
	warn_about_files(session_, policy);
	NW_TRY(policy.check());
	const auto warnings = NW_TRY(overridden_rules(session_.client(), policy));
	for (const std::string &warning : warnings)
		session_.warn(warning);
	return {};
}

Result<> RunPolicy::apply()
{
	return session_.client()
		.send({.method = "PUT",
		       .path = policy_path,
		       .body = policy.document().compact(),
		       .content_type = json_type,
		       .patience = policy_patience})
		.transform([](const Answer &) {});
}

std::string RunPolicy::reload()
{
	const bool has_changed = std::ranges::count_if(watched_, &relay::WatchedFile::has_changed) != 0;
	if (!std::exchange(has_pending_change_, has_changed) || has_changed)
		return {};
	const std::vector<Document> documents = documents_;
	const std::vector<PolicyFile> files = policy.files;
	const auto done = [&]() -> Result<> {
		NW_TRY(read_files());
		NW_TRY(parse_files());
		return apply();
	}();
	if (done)
		return "neuwerkctl: the edited policy applies\n";
	documents_ = documents;
	policy.files = files;
	return text("neuwerkctl: warning: the previous policy still applies: ", done.error().what, '\n');
}

bool RunPolicy::has_tls_rules() const
{
	return std::ranges::any_of(rules_in(policy.document()["source_groups"].items()),
				   [](const Json &rule) { return rule["match"]["tls"].is_object(); });
}

Result<std::string> RunPolicy::extended_by(const Destinations &learned, const std::string &path)
{
	Json::Array rules = learned_rules(learned, policy.names.resolvers.search_domains);
	if (documents_.empty())
		return structured(policy_allowing(std::move(rules)), Format::yaml);
	std::size_t base = 0;
	for (std::error_code unused; base + 1 < documents_.size(); base++)
		if (std::filesystem::equivalent(documents_[base].name, path, unused))
			break;
	const Document &source = documents_[base];
	const bool is_json =
		path.ends_with(".json") || (path == source.name && source.content_type == json_type);
	const auto extension = NW_TRY(extend(policy.files[base], std::move(rules), is_json));
	return text_of(session_, source, extension, is_json);
}

} // namespace neuwerk::cli

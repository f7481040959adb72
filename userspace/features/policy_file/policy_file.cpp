// Compares policy.file with the current revision.
#include "features/policy_file/policy_file.h"

#include "base/delegated_files.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "controller/policy/interpretation.h"

#include <sys/stat.h>

#include <utility>

namespace neuwerk::daemon {

namespace {

std::string digest_line(std::string_view content)
{
	return crypto::to_hex(crypto::sha256(content)) + '\n';
}

bool is_from_a_file(const PolicyRecord &record)
{
	return record.source == "init" || record.source == "file";
}

// Returns the document as a write after `record` would store it. The source of a converted record gives that
// record's document.
Result<std::string> stored_form(const std::string &file, const PolicyConfig &config,
				const PolicyRecord &record)
{
	const policy::Terms terms{.default_if_absent =
					  config.default_allow ? model::Action::allow : model::Action::deny,
				  .binds_strictly = config.binds_strictly,
				  .conversion = policy::Conversion::disable_misleading};
	return interpret(file, policy::syntax_of(file), terms, record, nullptr)
		.transform([&](const Interpreted &read) {
			return read.is_unchanged ? record.document : read.stored;
		});
}

bool is_text_of(const std::string &file, const PolicyConfig &config, const PolicyRecord &record)
{
	const bool has_own_text = !record.yaml.empty() && record.language != 1 && !record.has_conversions;
	return record.yaml == file || (!has_own_text && stored_form(file, config, record) == record.document);
}

} // namespace

PolicyFile::PolicyFile(Context &context, PolicyComponent &policy, ClusterNode &cluster)
    : context_(context), policy_(policy), cluster_(cluster)
{
	policy.guard_reloads(std::bind_front(&PolicyFile::keeps_revision, this));
	policy.on_reload([this] { finish_reload(); });
	policy.add_reload_warning([this] { return has_kept_edit_ ? warning_ : ""; });
}

Result<> PolicyFile::start(Phase phase)
{
	if (phase != Phase::catch_up || context_.config.subscription)
		return {};
	context_.loop.every(retry_period, [this] {
		const bool may_be_resolved =
			!warning_.empty() &&
			compared_revision_ != policy_.controller().current_record().revision;
		if ((awaits_leader_ || may_be_resolved) && !std::exchange(is_comparing_, true))
			policy_.policies().writer().post([this] { compare(awaits_leader_); });
	});
	return policy_.policies().writer().call([this] {
		digests_ = context_.files.read(digest_path()).value_or("");
		compare(true);
		return Result<>();
	});
}

void PolicyFile::compare(bool may_load)
{
	const std::string path = policy_.controller().config().policy.file;
	const auto loaded = path.empty() ? Result<>() : load_if_edited(may_load);
	is_comparing_ = false;
	awaits_leader_ = may_load && !loaded && loaded.error().kind == ErrorKind::unavailable;
	compared_revision_ = policy_.controller().current_record().revision;
	const std::string warning =
		loaded ? "" : text("policy.file ", path, " was not loaded: ", loaded.error().what);
	if (std::exchange(warning_, warning) != warning && !loaded && !has_kept_edit_)
		log::warning(warning);
}

Result<> PolicyFile::load_if_edited(bool may_load)
{
	const Config config = policy_.controller().config();
	const auto file = NW_TRY(context_.files.read(config.policy.file));
	const bool is_known = digests_.starts_with(digest_line(file));
	if (is_known && has_kept_edit_)
		return report_kept_edit(config.policy, file);
	if (is_known && policy_.controller().current_record().language != 1)
		return {};
	const auto current = policy_.policies().policy();
	const auto document = current.and_then(
		[&](const PolicyRecord &record) { return stored_form(file, config.policy, record); });
	if (is_known) { // The second digest may be that of the document before its conversion.
		if (document && *document == current->document && !digests_.ends_with(digest_line(*document)))
			remember(digest_line(file) + digest_line(*document));
		return {};
	}
	if (!document)
		return std::unexpected(document.error());
	const bool is_its_source = is_source_of(*current);
	std::string loaded_document = *document;
	if (*document != current->document &&
	    (is_its_source || !digests_.empty() || !is_superseded(file, *current))) {
		if (!may_load || !is_its_source)
			return fail(ErrorKind::conflict,
				    text("it differs from revision ", current->revision, ", which came from ",
					 is_from_a_file(*current) ? "another file" : current->source,
					 "; the file is new to this node, so a reload applies it"));
		if (cluster_.cluster() && cluster_.cluster()->raft_view().leader.empty())
			return fail(ErrorKind::unavailable, "the cluster has no leader yet");
		const auto written = NW_TRY(policy_.controller().write(
			{.document = file,
			 .is_yaml = policy::syntax_of(file) == policy::Syntax::yaml,
			 .author = "neuwerkd",
			 .message = "restart with an edited " + config.policy.file,
			 .source = "file",
			 .expected_revision = current->revision}));
		for (const std::string &warning : written.warnings)
			log::warning(warning);
		loaded_document = policy_.policies().policy().value_or(PolicyRecord()).document;
	}
	remember(digest_line(file) + digest_line(loaded_document));
	return {};
}

// The file is written again over its own revision, because policy.default may have changed.
bool PolicyFile::keeps_revision(const PolicyConfig &fresh, const std::string &file)
{
	const auto current = policy_.policies().policy();
	const bool keeps = fresh.file == policy_.controller().config().policy.file && current &&
			   current->revision != 0 &&
			   (digests_.starts_with(digest_line(file)) ? !is_source_of(*current)
								    : was_applied_since_edit(fresh, file));
	reloaded_ = Reloaded{digest_line(file), keeps};
	if (keeps && !digests_.starts_with(reloaded_->file_digest))
		remember(reloaded_->file_digest +
			 digest_line(stored_form(file, fresh, *current).value_or("")));
	return keeps;
}

// Another member or `policy apply` may have loaded this version of the file. The time of the inode is used,
// because a copy can keep an old modification time.
bool PolicyFile::was_applied_since_edit(const PolicyConfig &config, const std::string &file) const
{
	struct stat status {};
	const auto history = policy_.policies().policy_history();
	if (!history || history->empty() || !stat_file(config.file, status))
		return false;
	const std::int64_t edited_ms = status.st_ctim.tv_sec * 1000 + status.st_ctim.tv_nsec / 1'000'000;
	for (const PolicyRecord &each : std::span(*history).subspan(1)) {
		if (parse_time_ms(each.time).value_or(0) < edited_ms)
			continue;
		const auto record = policy_.policies().policy_at(each.revision);
		if (record && is_text_of(file, config, *record))
			return true;
	}
	return false;
}

void PolicyFile::finish_reload()
{
	auto reloaded = std::exchange(reloaded_, std::nullopt);
	if (policy_.controller().config().policy.file.empty()) // It is left from a refused reload.
		reloaded.reset();
	has_kept_edit_ = reloaded && reloaded->keeps_revision;
	if (reloaded && !has_kept_edit_)
		remember(reloaded->file_digest +
			 digest_line(policy_.policies().policy().value_or(PolicyRecord()).document));
	compare(false);
}

Result<> PolicyFile::report_kept_edit(const PolicyConfig &config, const std::string &file)
{
	const auto current = NW_TRY(policy_.policies().policy());
	has_kept_edit_ =
		current.mode != "enforce" || (!digests_.ends_with(digest_line(current.document)) &&
					      stored_form(file, config, current) != current.document);
	if (!has_kept_edit_)
		return {};
	return fail(ErrorKind::conflict,
		    text("it is unchanged, so revision ", current.revision, " by ", printable(current.author),
			 " stays; to return to the file, run `neuwerkctl policy apply ", config.file, '`'));
}

bool PolicyFile::is_source_of(const PolicyRecord &current) const
{
	return is_from_a_file(current) &&
	       (is_only_writer() || digests_.ends_with(digest_line(current.document)));
}

std::string PolicyFile::digest_path() const
{
	return context_.config.paths.state + "/policy-file.digest";
}

void PolicyFile::remember(std::string digests)
{
	digests_ = std::move(digests);
	if (const auto saved = write_whole(context_.files, digest_path(), digests_); !saved)
		log::warning("policy.file: " + saved.error().what);
}

// Without a digest, as after an upgrade, a file counts as unedited if it is older than the current revision
// or is the last file in the history.
bool PolicyFile::is_superseded(const std::string &file, const PolicyRecord &current) const
{
	const PolicyConfig config = policy_.controller().config().policy;
	struct stat status {};
	if (stat_file(config.file, status) &&
	    status.st_mtime < parse_time_ms(current.time).value_or(0) / 1000)
		return true;
	const auto history = policy_.policies().policy_history().value_or(std::vector<PolicyRecord>());
	const auto last = std::ranges::find_if(history, is_from_a_file);
	if (last == history.end())
		return false;
	const auto record = policy_.policies().policy_at(last->revision);
	return record && stored_form(file, config, *record) == record->document;
}

bool PolicyFile::is_only_writer() const
{
	if (!cluster_.cluster())
		return context_.config.gossip.records_fabric.empty();
	const auto state = cluster_.cluster()->state();
	return state && state->nodes.size() == 1;
}

void PolicyFile::add_checks(Checks &checks) const
{
	if (!warning_.empty())
		checks.push_back({.name = "policy_file", .ok = true, .detail = warning_, .is_warning = true});
}

} // namespace neuwerk::daemon

// neuwerkctl cluster backup, restore: the records as a file, and back.
#include "neuwerkd.h"
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

std::string default_path(std::int64_t now_s)
{
	return archive_name("neuwerk-backup-", now_s, ".tar");
}

Result<> take(const Session &session)
{
	std::string path = session.words.get("--output");
	if (path.empty())
		path = default_path(session.world.now_s());
	BackupSink sink(*session.world.files, session.world.out, path);
	if (auto opened = sink.open(); !opened)
		return opened;
	const std::string consistency = session.words.has("--local") ? "local" : "";
	const auto answer = session.client().download(
		{.method = "POST",
		 .path = Query("/api/v1/cluster/backup").add("consistency", consistency).path()},
		[&](std::string_view piece) { return sink.write(piece); });
	if (!answer) {
		sink.give_up();
		return tl::unexpected(answer.error());
	}
	if (auto closed = sink.close(answer->header("x-neuwerk-archive-bytes")); !closed)
		return closed;
	if (sink.has_replaced() && session.is_table())
		session.warn(text("replaced the existing file ", path));
	if (!sink.is_output())
		session.done(path, Json::object({{"path", path},
						 {"bytes", sink.bytes()},
						 {"replaced", sink.has_replaced()}}));
	return {};
}

Result<> restore(const Session &session)
{
	std::vector<std::string> words{"restore"};
	for (const char *flag : {"--from-state", "--set-aside", "--check"})
		if (session.words.has(flag))
			words.emplace_back(flag);
	if (session.words.has("FILE"))
		words.push_back(session.words.get("FILE"));
	return become_neuwerkd(session, std::move(words));
}

Result<> check_restore(const Words &words)
{
	if (words.has("FILE") != words.has("--from-state"))
		return {};
	return fail(ErrorKind::invalid_argument, "specify either FILE or --from-state");
}

} // namespace

std::vector<Command> backup_commands()
{
	std::vector<Option> options = neuwerkd_options();
	for (const Option &own :
	     std::vector<Option>{{.name = "--from-state",
	     .help = "Restore from the data on this node, the last survivor of its cluster"},
				 {.name = "--set-aside",
				 .help = "Rename existing data before restoring; nothing is deleted"},
				 {.name = "--check",
				 .help = "Only verify and describe the backup; neuwerkd may be running"},
				 {.name = "FILE", .help = "Backup file", .is_file = true}})
		options.push_back(own);
	return {
		{.words = "cluster backup",
		 .help = "Back up a running cluster or standalone node to a file",
		 .options = {{.name = "--output",
			      .value = "PATH",
			      .help = "Output file, replaced if it exists, or - for stdout "
				      "(default neuwerk-backup-<time>.tar)",
			      .is_file = true},
			     {.name = "--local",
			      .help = "Back up this node's copy, which needs no quorum but may be stale"}},
		 .run = [](Session &session) { return take(session); }},
		{.words = "cluster restore",
		 .help = "Restore a backup on this host as a single node; stop neuwerkd first",
		 .options = options,
		 .run = [](Session &session) { return restore(session); },
		 .check = check_restore,
		 .offline = true},
	};
}

} // namespace neuwerk::cli

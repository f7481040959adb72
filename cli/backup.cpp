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
		return std::unexpected(answer.error());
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

std::vector<Handler> backup_handlers()
{
	return {
		{.words = "cluster backup", .run = take},
		{.words = "cluster restore", .run = restore, .check = check_restore, .offline = true},
	};
}

} // namespace neuwerk::cli

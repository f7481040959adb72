// neuwerkctl sysdump, debug: what support asks for.
#include "nouns.h"

#include "base/text.h"

#include <ctime>

namespace neuwerk::cli {

namespace {

constexpr auto collection_patience = std::chrono::minutes(2);

std::string default_path(std::int64_t now_s)
{
	return archive_name("/tmp/neuwerk-sysdump-", now_s, ".tar.gz");
}

Result<> write_archive(Files &files, const std::string &path, std::string_view archive)
{
	if (const auto made = make_directories(directory_of(path)); !made)
		return made;
	return write_whole(files, path, archive);
}

Result<> dump(const Session &session)
{
	session.note("collecting diagnostics; this takes a few seconds");
	const auto answer = session.client().send({.method = "POST",
						   .path = "/api/v1/support/sysdump/node",
						   .headers = {{"x-neuwerk-cluster-sysdump-fanout", "1"}},
						   .patience = collection_patience});
	if (!answer)
		return std::unexpected(answer.error());
	const std::string &archive = answer->response.body;
	if (!archive.starts_with("\x1f\x8b")) // RFC 1952 §2.3.1
		return fail(ErrorKind::internal, "sysdump: the response is not a gzip archive");
	std::string path = session.words.get("--output");
	if (path.empty())
		path = default_path(session.world.now_s());
	if (const auto written = write_archive(*session.world.files, path, archive); !written)
		return written;
	session.done(path, Json::object({{"path", path}, {"bytes", std::uint64_t{archive.size()}}}));
	return {};
}

} // namespace

std::vector<Handler> sysdump_handlers()
{
	return {
		{.words = "sysdump", .run = dump},
		{.words = "debug limits",
		 .run =
			 [](Session &session) {
				 return session.show("/api/v1/limits", as_list(session.style,
									       {{"NAME", "name"},
										{"VALUE", "value"},
										{"UNIT", "unit"},
										{"WHAT", "what"}},
									       "no limits"));
			 }},
	};
}

} // namespace neuwerk::cli

// Streams a backup as a tar archive, and announces its size so that a client detects a truncated one.
#include "features/backup/backup_route.h"

#include "base/log.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

api::Response backup(const TakeBackup &take, const api::Call &call)
{
	const std::string consistency = call.query_value("consistency").value_or("leader");
	if (consistency != "leader" && consistency != "local")
		return api::error_response(
			400, text("consistency: '", consistency, "' is neither leader nor local"));
	auto archive = take(consistency == "local");
	if (!archive)
		return api::error_response(archive.error());
	log::info(text("backup: ", call.subject.sub, " at ", call.request.peer, " downloads ", archive->bytes,
		       " bytes"));
	return {.body = {},
		.content_type = "application/x-tar",
		.headers = {{"content-disposition", R"(attachment; filename="neuwerk-backup.tar")"},
			    {"x-neuwerk-archive-bytes", text(archive->bytes)}},
		.stream = std::move(archive->content)};
}

} // namespace

void add_backup_route(api::Routes &routes, TakeBackup take)
{
	routes.push_back(
		{.method = api::Method::post,
		 .path = "/api/v1/cluster/backup",
		 .access = api::Access::admin,
		 .reads = api::Reads::no_body,
		 .documentation = {.tag = "Diagnostics",
				   .summary = "Download an online backup of the store as a tar archive; "
					      "consistency=local uses this node's copy and needs no quorum",
				   .response_type = "application/x-tar",
				   .query = {"consistency"}},
		 .handle = [take = std::move(take)](const api::Call &call) { return backup(take, call); }});
}

} // namespace neuwerk::daemon

// Route: the records as an archive, of a member or of an appliance that stands alone.
#include "api/routes_backup.h"

#include "api/handling/backup.h"
#include "base/log.h"
#include "base/text.h"

namespace neuwerk::api {

namespace {

Response backup(const Services &services, const Call &call)
{
	const std::string consistency = call.query_value("consistency").value_or("leader");
	if (consistency != "leader" && consistency != "local")
		return error_response(400,
				      text("consistency: '", consistency, "' is neither leader nor local"));
	auto *source = dynamic_cast<BackupSource *>(&services.appliance);
	if (!source)
		return error_response(503, "backup: this appliance makes none");
	auto archive = source->backup(consistency == "local");
	if (!archive)
		return error_response(archive.error());
	log::info(text("backup: ", call.subject.sub, " at ", call.request.peer, " downloads ", archive->bytes,
		       " bytes"));
	return {.body = {},
		.content_type = "application/x-tar",
		.headers = {{"content-disposition", R"(attachment; filename="neuwerk-backup.tar")"},
			    {"x-neuwerk-archive-bytes", text(archive->bytes)}},
		.stream = std::move(archive->content)};
}

} // namespace

void add_backup_route(Routes &routes, Services &services)
{
	routes.push_back(
		{.method = Method::post,
		 .path = "/api/v1/cluster/backup",
		 .access = Access::admin,
		 .reads = Reads::no_body,
		 .documentation = {.tag = "Diagnostics",
				   .summary = "Download an online backup of the store as a tar archive; "
					      "consistency=local uses this node's copy and needs no quorum",
				   .response_type = "application/x-tar",
				   .query = {"consistency"}},
		 .handle = [&services](const Call &call) { return backup(services, call); }});
}

} // namespace neuwerk::api

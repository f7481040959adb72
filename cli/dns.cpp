// Implements `neuwerkctl dns`, which shows resolved names, their grants, and the response that a client would
// get.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

std::string dns_path(const char *path, const Words &words)
{
	Query query(path);
	for (const auto &[option, key] :
	     {std::pair("NAME", "name"), {"--address", "ip"}, {"--from", "client"}, {"--limit", "limit"}})
		if (words.has(option))
			query.add(key, words.get(option));
	return query.path();
}

Result<> list_grants(Session &session)
{
	return session.show(dns_path("/api/v1/dns/grants", session.words), [&](const Json &answer) {
		if (const std::uint64_t total = answer["total"].number();
		    total > answer["grants"].items().size())
			session.warn(text("there are ", total, " grants: see --limit"));
		return render_grants(answer["grants"], "no active grants", session.style);
	});
}

} // namespace

std::vector<Handler> dns_handlers()
{
	const auto cache = [](Session &session) {
		return session.show("/api/v1/dns-cache", as_list(session.style,
								 {{"NAME", "hostname"},
								  {"ADDRESSES", "ips"},
								  {"TTL", "ttl"},
								  {"GROUPS", "groups"}},
								 "no recently resolved names", "entries"));
	};
	const auto explain = [](Session &session) {
		return session.show(dns_path("/api/v1/dns/explain", session.words),
				    [&](const Json &answer) { return render_name(answer, session.style); });
	};
	return {
		{.words = "dns cache", .run = cache},
		{.words = "dns grants", .run = list_grants},
		{.words = "dns explain", .run = explain},
	};
}

} // namespace neuwerk::cli

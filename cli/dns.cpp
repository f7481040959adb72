// neuwerkctl dns: names that were answered, what they opened, and what a client would be told.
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
		return render_grants(answer["grants"], "no name has opened an address", session.style);
	});
}

} // namespace

std::vector<Command> dns_commands()
{
	const auto cache = [](Session &session) {
		return session.show("/api/v1/dns-cache", as_list(session.style,
								 {{"NAME", "hostname"},
								  {"ADDRESSES", "ips"},
								  {"TTL", "ttl"},
								  {"GROUPS", "groups"}},
								 "no name was answered lately", "entries"));
	};
	const auto explain = [](Session &session) {
		return session.show(dns_path("/api/v1/dns/explain", session.words),
				    [&](const Json &answer) { return render_name(answer, session.style); });
	};
	return {
		{.words = "dns cache", .help = "names that were answered, and their addresses", .run = cache},
		{.words = "dns grants",
		 .help = "the addresses that names have opened, to whom and until when",
		 .options = {{.name = "NAME", .help = "only of this name"},
			     {.name = "--address", .value = "ADDRESS", .help = "only of this address"},
			     {.name = "--from",
			      .value = "CLIENT",
			      .help = "only those that this address may use"},
			     {.name = "--limit",
			      .value = "COUNT",
			      .help = "default 10000",
			      .max = 1'000'000,
			      .min = 1}},
		 .run = list_grants},
		{.words = "dns explain",
		 .help = "what would a client be told about this name, and why?",
		 .options = {{.name = "NAME", .help = "the host name", .required = true},
			     {.name = "--from", .value = "CLIENT", .help = "its address", .required = true}},
		 .run = explain},
	};
}

} // namespace neuwerk::cli

// Asks for names only if an author has an id.
#include "author_names.h"

#include "base/crypto/crypto.h"

namespace neuwerk::cli {

Json with_author_names(const Session &session, const Json &items)
{
	const auto has_id = [](const Json &item) {
		const std::string author = item["author"].text();
		return author.starts_with("sso:") || crypto::canonical_uuid(author);
	};
	if (std::ranges::none_of(items.items(), has_id))
		return items;
	Json names = Json::object();
	if (const auto users = session.client().get("/api/v1/auth/user-names");
	    users && users->json.is_object())
		names = users->json;
	if (const auto accounts = session.client().get("/api/v1/service-accounts"))
		for (const Json &account : accounts->json.items())
			names.set(account["id"].text(), account["name"]);
	Json::Array named = items.items();
	for (Json &item : named)
		if (const Json &name = names[item["author"].text()]; !name.is_null())
			item.set("author", name);
	return named;
}

} // namespace neuwerk::cli

// The file of a ring is one envelope: the digest, then the keys.
#include "daemon/gossip/shared_keys.h"

#include "base/log.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "fabric/keys.h"
#include "records/records.h"

#include <algorithm>
#include <numeric>

namespace neuwerk::daemon {

namespace {

std::string joined(const std::vector<std::string> &keys)
{
	return std::accumulate(keys.begin(), keys.end(), std::string());
}

Result<std::string> key_of(const SecretPlaces &places, const std::string &written)
{
	const auto name = secret_name_of(written);
	if (!name)
		return fabric::parse_shared_key(written);
	return find_secret(places, *name).and_then([&](const std::string &saved) {
		std::string converted;
		return utf8_of(saved, converted)
			.and_then(fabric::parse_shared_key)
			.map_error([&](const Error &error) {
				return Error{error.kind, text("secret ", *name, ": ", error.what)};
			});
	});
}

} // namespace

Result<std::string> find_secret(const SecretPlaces &places, const std::string &name)
{
	std::string looked_at;
	for (const std::string &directory : places.directories) {
		if (auto content = places.files.read(text(directory, '/', name));
		    content || content.error().kind != ErrorKind::not_found)
			return content;
		looked_at += text(directory, '/', name, ", ");
	}
	std::string variable = "NEUWERK_SECRET_" + name;
	std::ranges::transform(variable, variable.begin(),
			       [](char c) { return c == '-' ? '_' : static_cast<char>(std::toupper(c)); });
	if (const char *value = places.environment(variable.c_str()))
		return value;
	return places.store.get(text(records::key::secrets, name))
		.and_then([&](const auto &record) -> Result<std::string> {
			if (record)
				return crypto::unseal(places.sealing, record->value);
			return fail(ErrorKind::not_found,
				    text("secret ", name, " is not in ", looked_at, '$', variable,
					 " or the Store: `neuwerkctl secret set ", name, " FILE`"));
		});
}

Result<SharedKeys> SharedKeys::load(const SecretPlaces &places, const FabricConfig &config,
				    const std::string &path)
{
	SharedKeys keys;
	for (const std::string &written : config.keys) {
		auto key = key_of(places, written);
		if (!key)
			return tl::unexpected(key.error());
		if (std::ranges::count(keys.configured, *key) == 0)
			keys.configured.push_back(std::move(*key));
	}
	keys.ring = keys.configured;
	const auto saved = places.files.read(path).and_then(
		[&](const std::string &envelope) { return crypto::unseal(places.sealing, envelope); });
	if (!saved && saved.error().kind != ErrorKind::not_found)
		log::warning(text(path, ": ", saved.error().what, ": the keys of the configuration count"));
	const std::string digest = crypto::sha256(joined(keys.configured));
	if (!saved)
		return keys;
	if (!saved->starts_with(digest)) // it must not count again when they are changed back
		return places.files.remove(path).map([&] { return keys; });
	keys.ring.clear();
	for (std::size_t at = digest.size(); at < saved->size(); at += fabric::shared_key_bytes)
		keys.ring.push_back(saved->substr(at, fabric::shared_key_bytes));
	return keys;
}

Result<> SharedKeys::save(const SecretPlaces &places, const std::string &path) const
{
	return write_whole(places.files, path,
			   crypto::seal(places.sealing, crypto::sha256(joined(configured)) + joined(ring)));
}

} // namespace neuwerk::daemon

// Saves a key ring as one sealed envelope, which holds the digest and then the keys.
#include "controller/modes/fabric/shared_keys.h"

#include "base/log.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "store/records/records.h"
#include "store/records/secret_record.h"

#include "neuwerk/v1/gossip.pb.h"

#include <algorithm>
#include <numeric>

namespace neuwerk::daemon {

namespace {

std::string joined(const std::vector<std::string> &keys)
{
	return std::accumulate(keys.begin(), keys.end(), std::string());
}

Result<std::string> key_of(const SecretSources &sources, const std::string &written)
{
	const auto name = secret_name_of(written);
	if (!name)
		return fabric::parse_shared_key(written);
	const auto saved = NW_TRY(find_secret(sources, *name));
	std::string converted;
	return utf8_of(saved, converted)
		.and_then(fabric::parse_shared_key)
		.transform_error([&](const Error &error) {
			return Error{error.kind, text("secret ", *name, ": ", error.what)};
		});
}

// A secret with hosts goes only to those hosts.
Result<std::string> bare_value(const crypto::SealingKey &sealing, const std::string &name,
			       std::string_view envelope)
{
	auto content = crypto::unseal(sealing, envelope);
	if (content && records::is_injected_secret(*content))
		return fail(ErrorKind::invalid_argument,
			    text("secret ", name, " is stored with hosts, so only the policy can use it"));
	return content;
}

} // namespace

Result<std::string> find_secret(const SecretSources &sources, const std::string &name)
{
	std::string looked_at;
	for (const std::string &directory : sources.directories) {
		if (auto content = sources.files.read(text(directory, '/', name));
		    content || content.error().kind != ErrorKind::not_found)
			return content;
		looked_at += text(directory, '/', name, ", ");
	}
	std::string variable = "NEUWERK_SECRET_" + name;
	std::ranges::transform(variable, variable.begin(),
			       [](char c) { return c == '-' ? '_' : static_cast<char>(std::toupper(c)); });
	if (const char *value = sources.environment(variable.c_str()))
		return value;
	const auto record = NW_TRY(sources.store.get(text(records::key::secrets, name)));
	if (record)
		return bare_value(sources.sealing, name, record->value);
	return fail(ErrorKind::not_found, text("secret ", name, " is not in ", looked_at, '$', variable,
					       " or the Store: `neuwerkctl secret set ", name, " FILE`"));
}

Result<SharedKeys> SharedKeys::load(const SecretSources &sources, const FabricConfig &config,
				    const std::string &path)
{
	SharedKeys keys;
	for (const std::string &written : config.keys) {
		auto key = NW_TRY(key_of(sources, written));
		if (std::ranges::count(keys.configured, key) == 0)
			keys.configured.push_back(std::move(key));
	}
	keys.ring = keys.configured;
	const auto saved = sources.files.read(path).and_then(
		[&](const std::string &envelope) { return crypto::unseal(sources.sealing, envelope); });
	if (!saved && saved.error().kind != ErrorKind::not_found)
		log::warning(text(path, ": ", saved.error().what, ": the keys of the configuration count"));
	const std::string digest = crypto::sha256(joined(keys.configured));
	if (!saved)
		return keys;
	if (!saved->starts_with(digest)) // it must not apply again if the configuration is reverted
		return sources.files.remove(path).transform([&] { return keys; });
	keys.ring.clear();
	for (std::size_t at = digest.size(); at < saved->size(); at += fabric::shared_key_bytes)
		keys.ring.push_back(saved->substr(at, fabric::shared_key_bytes));
	return keys;
}

Result<> SharedKeys::save(const SecretSources &sources, const std::string &path) const
{
	return write_whole(sources.files, path,
			   crypto::seal(sources.sealing, crypto::sha256(joined(configured)) + joined(ring)));
}

PreviousKey::PreviousKey(const FabricConfig &config, std::string_view saved,
			 const std::vector<std::string> &ring, std::int64_t now_ms,
			 const std::string &seed_source)
{
	std::vector<std::string> peers = config.service_names;
	if (!seed_source.empty())
		peers.push_back(seed_source);
	std::ranges::transform(config.peers, std::back_inserter(peers), format_fabric_address);
	std::ranges::sort(peers);
	peers_digest_ = crypto::sha256(joined(peers));
	v1::gossip::LastKeys last;
	if (!last.ParseFromString(std::string(saved)) || last.ring().empty() ||
	    last.peers_digest() != peers_digest_)
		return;
	key_ = last.previous(); // It also outlasts the correction of a mistyped key.
	until_ms_ = last.previous_until_ms();
	if ((key_.empty() || is_expired(now_ms)) &&
	    std::find_first_of(ring.begin(), ring.end(), last.ring().begin(), last.ring().end()) ==
		    ring.end()) {
		key_ = last.ring(0);
		until_ms_ = now_ms + grace_ms;
	}
	if (is_expired(now_ms) || fabric::is_example_key(key_) || std::ranges::count(ring, key_) != 0 ||
	    ring.size() >= fabric::shared_key_limit_count)
		forget();
}

bool PreviousKey::is_expired(std::int64_t now_ms) const
{
	return now_ms >= until_ms_ || now_ms < until_ms_ - 2 * grace_ms; // The clock can go back.
}

std::string PreviousKey::to_saved(const std::vector<std::string> &ring) const
{
	v1::gossip::LastKeys last;
	last.mutable_ring()->Assign(ring.begin(), ring.end());
	last.set_peers_digest(peers_digest_);
	last.set_previous(key_);
	last.set_previous_until_ms(until_ms_);
	return last.SerializeAsString();
}

} // namespace neuwerk::daemon

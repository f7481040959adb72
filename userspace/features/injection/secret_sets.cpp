// Converts stored secrets and the cache file to the message InjectedSecrets.
#include "features/injection/secret_sets.h"

#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "store/records/records.h"
#include "store/records/secret_record.h"

#include <algorithm>

namespace neuwerk::injection {

namespace {

constexpr std::string_view cache_head = "neuwerk secrets 1\n";

bool is_stored_for(const v1::InjectedSecret &secret, const std::string &host)
{
	const auto covers = [&](const std::string &name) {
		return std::ranges::any_of(secret.hosts(), [&](const std::string &entry) {
			return entry == name || hosts::covers(entry, name);
		});
	};
	// `.example.com` covers the domain and the names in it.
	return host.starts_with('.') ? covers(host.substr(1)) && covers('*' + host) : covers(host);
}

} // namespace

Result<v1::InjectedSecrets> read_secrets(const state::Store &store, const crypto::SealingKey &sealing)
{
	const auto stored = NW_TRY(store.list(records::key::secrets));
	v1::InjectedSecrets all;
	for (const state::Record &record : stored) {
		const auto secret =
			records::injected_secret_in(crypto::unseal(sealing, record.value).value_or(""));
		if (!secret)
			continue;
		v1::InjectedSecret &added = *all.add_secrets();
		added.set_name(record.key.substr(records::key::secrets.size()));
		added.set_value(secret->value);
		added.mutable_hosts()->Add(secret->hosts.begin(), secret->hosts.end());
	}
	return all;
}

Result<> save_secrets(Files &files, const std::string &path, const crypto::SealingKey &sealing,
		      const v1::InjectedSecrets &secrets)
{
	if (const auto old = files.read(path);
	    secrets.secrets().empty() && !old && old.error().kind == ErrorKind::not_found)
		return {};
	const Result<> saved =
		secrets.secrets().empty()
			? files.remove(path).and_then(
				  [&] { return files.sync_directory(directory_of(path)); })
			: write_whole(files, path,
				      text(cache_head, crypto::seal(sealing, secrets.SerializeAsString())));
	return saved.transform_error([](const Error &error) {
		return Error{error.kind, "the cache has outdated secrets: " + error.what};
	});
}

Result<v1::InjectedSecrets> load_secrets(Files &files, const std::string &path,
					 const crypto::SealingKey &sealing)
{
	const auto saved = files.read(path);
	if (!saved && saved.error().kind == ErrorKind::not_found)
		return v1::InjectedSecrets();
	return saved.and_then([&](const std::string &bytes) { return secrets_in_cache(bytes, sealing); });
}

Result<v1::InjectedSecrets> secrets_in_cache(std::string_view bytes, const crypto::SealingKey &sealing)
{
	if (!bytes.starts_with(cache_head))
		return fail(ErrorKind::corrupt, "the cache file `secrets` has an unknown format");
	const auto content = crypto::unseal(sealing, bytes.substr(cache_head.size()));
	v1::InjectedSecrets secrets;
	if (!content || !secrets.ParseFromString(*content))
		return fail(ErrorKind::corrupt,
			    "the cache file `secrets` is damaged, or was sealed with another secret.key");
	return secrets;
}

std::vector<std::string> problems_of(std::span<const model::InjectionRule> rules,
				     const v1::InjectedSecrets &secrets)
{
	std::vector<std::string> problems;
	for (const model::InjectionRule &rule : rules) {
		const auto secret =
			std::ranges::find(secrets.secrets(), rule.secret, &v1::InjectedSecret::name);
		const auto lacking = std::ranges::find_if(rule.hosts, [&](const std::string &host) {
			return secret == secrets.secrets().end() || !is_stored_for(*secret, host);
		});
		if (lacking != rule.hosts.end())
			problems.push_back(text("injection rule ", rule.id, ": no secret ", rule.secret,
						" is stored for ", *lacking,
						", so requests with its placeholder are refused: see "
						"`neuwerkctl secret set --help`"));
	}
	return problems;
}

} // namespace neuwerk::injection

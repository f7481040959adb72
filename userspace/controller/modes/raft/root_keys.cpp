// Finds the key that opens cluster/former_root_keys, and keeps secret.key current.
#include "controller/modes/raft/root_keys.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view former_keys_format = "neuwerk former root keys 1\n"; // then the keys, newest first

} // namespace

RootKeys::RootKeys(Dependencies deps)
    : deps_(std::move(deps)), sealing_{deps_.file.kid, "", [this] { return secrets(); }},
      secrets_{deps_.member_key ? deps_.member_key().value_or(deps_.file.secret) : deps_.file.secret},
      saved_(deps_.file.secret)
{
	const bool is_current = secrets().front() == saved_;
	const auto record = deps_.store.get(records::key::former_root_keys);
	if (is_current && record && (!*record || (*record)->value == followed_))
		(void)deps_.files.remove(next_path()); // A rotation has ended before its commit.
}

std::vector<std::string> RootKeys::secrets()
{
	const std::scoped_lock lock(mutex_);
	if (const auto record = deps_.store.get(records::key::former_root_keys);
	    record && *record && (*record)->value != followed_)
		follow((*record)->value);
	return secrets_;
}

// If no key opens the record, the next call tries again.
void RootKeys::follow(const std::string &record)
{
	const std::string newer =
		(deps_.member_key ? deps_.member_key() : deps_.files.read(next_path())).value_or("");
	for (const std::string &key : {secrets_.front(), newer}) {
		const auto former = crypto::unseal({sealing_.kid, key}, record);
		if (!former || !former->starts_with(former_keys_format))
			continue;
		secrets_ = {key};
		for (std::size_t at = former_keys_format.size(); at < former->size(); at += key.size())
			secrets_.push_back(former->substr(at, key.size()));
		followed_ = record;
		if (const auto saved = save(); !saved)
			log::warning(text("root key: ", saved.error().what));
		return;
	}
}

// The secret.key of a member that has joined was never the root key, and stays.
Result<> RootKeys::save()
{
	if (std::find(secrets_.begin() + 1, secrets_.end(), saved_) == secrets_.end())
		return {};
	NW_TRY(write_whole(deps_.files, deps_.path, secrets_.front()));
	saved_ = secrets_.front();
	return deps_.files.remove(next_path());
}

Result<std::string> RootKeys::prepare_next()
{
	(void)secrets();
	const std::scoped_lock lock(mutex_);
	std::string next = crypto::random_bytes(cluster::root_key_bytes);
	if (deps_.member_key)
		return next;
	NW_TRY(save()); // Otherwise the file could be the only copy of the current key.
	// An earlier attempt whose outcome is unknown may still commit that key.
	if (auto earlier = deps_.files.read(next_path());
	    earlier && earlier->size() == next.size() && *earlier != secrets_.front())
		return earlier;
	NW_TRY(write_whole(deps_.files, next_path(), next));
	return next;
}

std::string RootKeys::record_of(std::vector<std::string> secrets, const std::string &next) const
{
	if (secrets.size() > former_limit_count)
		secrets.erase(secrets.end() - 2);
	std::string former(former_keys_format);
	for (const std::string &secret : secrets)
		former += secret;
	return crypto::seal({sealing_.kid, next}, former);
}

} // namespace neuwerk::daemon

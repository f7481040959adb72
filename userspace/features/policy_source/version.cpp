// Stores a version in a revision, and compares versions.
#include "features/policy_source/version.h"

#include "base/crypto/crypto.h"
#include "base/text.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::policy_source {

namespace {

constexpr std::string_view request_format = "url/1";

} // namespace

std::string request_of(const Version &version)
{
	return text(request_format, ' ', version.address, ' ', version.digest, ' ', version.modified_s, ' ',
		    crypto::random_uuid());
}

std::optional<Version> version_of(const api::PolicyRecord &record)
{
	std::istringstream words(record.request);
	std::string format;
	Version version;
	if (record.source != url_source ||
	    !(words >> format >> version.address >> version.digest >> version.modified_s) ||
	    format != request_format)
		return std::nullopt;
	return version;
}

Decision decide(const Version &seen, std::span<const Version> loaded, bool was_current)
{
	if (loaded.empty())
		return Decision::apply;
	const Version &newest = loaded.front();
	if (seen.digest == newest.digest)
		return Decision::current;
	if (seen.address != newest.address)
		return was_current ? Decision::other_address : Decision::apply;
	const bool has_times = seen.modified_s != 0 && newest.modified_s != 0;
	if (has_times && seen.modified_s > newest.modified_s)
		return Decision::apply;
	const bool is_earlier = has_times && seen.modified_s < newest.modified_s;
	const bool is_known = std::ranges::count(loaded, seen.digest, &Version::digest) != 0;
	if (is_earlier == is_known)
		return is_known ? Decision::outdated : Decision::apply;
	return was_current ? Decision::outdated : Decision::hold;
}

} // namespace neuwerk::policy_source

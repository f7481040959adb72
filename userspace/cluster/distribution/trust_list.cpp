// Implements the signature and the cache files of trust lists.
#include "cluster/distribution/trust_list.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>
#include <set>
#include <sstream>

namespace neuwerk::distribution {

namespace {

constexpr std::string_view trust_context = "neuwerk trust list 1\n"; // The number is the format.
constexpr std::string_view trust_file = "trust", control_planes_file = "control_planes";

std::string fingerprint_of(std::string_view tls_key)
{
	return crypto::to_hex(crypto::sha256(tls_key));
}

} // namespace

Result<v1::SignedTrustList> sign_trust_list(const v1::TrustList &list, std::string_view private_key)
{
	v1::SignedTrustList wire;
	wire.set_list(list.SerializeAsString());
	return crypto::sign(private_key, text(trust_context, wire.list()))
		.transform([&](const std::string &signature) {
			wire.set_signature(signature);
			return wire;
		});
}

std::optional<v1::TrustList> verify_trust_list(const v1::SignedTrustList &wire, std::string_view public_key)
{
	v1::TrustList list;
	if (public_key.empty() || wire.signature().empty() ||
	    !crypto::verify(public_key, text(trust_context, wire.list()), wire.signature()) ||
	    !list.ParseFromString(wire.list()))
		return std::nullopt;
	return list;
}

bool has_lost_revocations(const v1::TrustList &before, const v1::TrustList &next)
{
	std::set<std::string_view> kept;
	for (const auto &node : next.revoked_nodes())
		kept.insert(node.node_id());
	return std::ranges::any_of(before.revoked_nodes(),
				   [&](const auto &node) { return !kept.contains(node.node_id()); });
}

void TrustCache::restore(std::string_view signing_key)
{
	std::istringstream lines(cache_.read_file(control_planes_file));
	std::string fingerprint;
	for (std::int64_t until_ms = 0;
	     control_planes_.size() < control_plane_limit_count && lines >> fingerprint >> until_ms;)
		control_planes_.emplace_back(fingerprint, until_ms);
	if (wire_.ParseFromString(cache_.read_file(trust_file)))
		if (auto verified = verify_trust_list(wire_, signing_key))
			list_ = std::make_shared<const v1::TrustList>(std::move(*verified));
}

void TrustCache::replace(v1::SignedTrustList wire, v1::TrustList verified)
{
	if (!verified.control_plane_key().empty()) {
		const std::string fingerprint = fingerprint_of(verified.control_plane_key());
		std::erase_if(control_planes_, [&](const auto &known) {
			return known.first == fingerprint ||
			       known.second < verified.valid_until_ms() - control_plane_memory_ms;
		});
		if (control_planes_.size() == control_plane_limit_count)
			control_planes_.erase(control_planes_.begin());
		control_planes_.emplace_back(fingerprint, verified.valid_until_ms());
	}
	wire_ = std::move(wire);
	list_ = std::make_shared<const v1::TrustList>(std::move(verified));
	is_saved_ = false;
}

void TrustCache::clear()
{
	wire_.Clear();
	list_.reset();
	control_planes_.clear();
}

bool TrustCache::is_newer_than(const v1::TrustList &other) const
{
	const auto age = [](const v1::TrustList &list) {
		return std::tuple(list.valid_until_ms(), list.epoch(), list.index());
	};
	return list_ && age(*list_) > age(other);
}

Result<> TrustCache::save()
{
	if (is_saved_)
		return {};
	std::string lines;
	for (const auto &[fingerprint, until_ms] : control_planes_)
		lines += text(fingerprint, ' ', until_ms, '\n');
	NW_TRY(cache_.write_file(control_planes_file, lines));
	NW_TRY(cache_.write_file(trust_file, wire_.SerializeAsString()));
	is_saved_ = true;
	return {};
}

bool TrustCache::is_control_plane(std::string_view tls_key) const
{
	return std::ranges::count(control_planes_, fingerprint_of(tls_key),
				  [](const auto &known) { return known.first; }) != 0;
}

} // namespace neuwerk::distribution

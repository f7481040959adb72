// DNS grants for the other members of the zone, in batches: signer, signature, grants. The shared key alone
// opens no address: it takes a signer, and the receiver's own policy.
#include "daemon/gossip/plane.h"

#include "base/text.h"

namespace neuwerk::daemon {

namespace {

constexpr std::string_view grants_label = "neuwerk fabric 1 grants";
constexpr std::size_t signer_bytes = 32, signature_bytes = 64, batch_key_bytes = 16;
constexpr std::size_t unread_limit_bytes = 64 << 20, read_at_once_count = 512;

} // namespace

std::string Plane::grant_map() const
{
	return "dns." + crypto::to_hex(crypto::sha256(config_.zone)).substr(0, batch_key_bytes);
}

Result<> Plane::tell_grants(const std::string &grants, Duration life)
{
	return link_named(parts_.config.dns.fabric).and_then([&](Link *link) {
		const crypto::SigningKey &signer = link->trust().own();
		const std::string batch = text(
			signer.public_key,
			crypto::sign(signer.private_pkcs8, text(grants_label, grant_map(), grants)).value(),
			grants);
		const auto kept = std::chrono::duration_cast<std::chrono::milliseconds>(
			std::min<Duration>(life, fabric::event_retention));
		return link->call([&](fabric::Fabric &own) {
			return own.put(grant_map(), crypto::sha256(batch).substr(0, batch_key_bytes), batch,
				       kept);
		});
	});
}

// On the thread of the fabric, which has no time for signatures.
void Plane::on_entry(std::string_view map, const std::string &value)
{
	const std::lock_guard lock(mutex_);
	if (!map.starts_with("dns.") || value.size() <= signer_bytes + signature_bytes ||
	    unread_bytes_ + value.size() > unread_limit_bytes)
		return;
	unread_bytes_ += value.size();
	unread_grants_.push_back(value);
}

std::vector<std::string> Plane::hear_grants()
{
	std::vector<std::string> batches, believed;
	for (const std::lock_guard lock(mutex_);
	     !unread_grants_.empty() && batches.size() < read_at_once_count;
	     unread_grants_.pop_back()) { // the newest first
		unread_bytes_ -= unread_grants_.back().size();
		batches.push_back(std::move(unread_grants_.back()));
	}
	for (const std::string_view batch : batches) {
		const std::string_view signer = batch.substr(0, signer_bytes),
				       grants = batch.substr(signer_bytes + signature_bytes);
		if (link_named(parts_.config.dns.fabric).value()->trust().accepts(signer) &&
		    crypto::verify(signer, text(grants_label, grant_map(), grants),
				   batch.substr(signer_bytes, signature_bytes)))
			believed.emplace_back(grants);
		else
			unbelieved_count_++;
	}
	return believed;
}

} // namespace neuwerk::daemon

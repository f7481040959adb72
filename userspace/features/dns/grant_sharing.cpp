// Sends and receives grants in batches of signer, signature and grants. The fabric's shared key alone opens
// no address: a grant also needs an accepted signer, and the receiver's own policy must allow it.
#include "features/dns/grant_sharing.h"

#include "base/text.h"
#include "base/crypto/crypto.h"
#include "features/dns/proxy/journal.h"
#include "controller/modes/fabric/fabric_node.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view grants_label = "neuwerk fabric 1 grants";
constexpr std::size_t signer_bytes = 32, signature_bytes = 64, batch_key_bytes = 16;
constexpr std::size_t batch_limit_bytes = 15 << 10, batches_per_call = 160;
constexpr std::size_t unread_limit_bytes = 64 << 20, read_at_once_count = 512;

} // namespace

GrantSharing::GrantSharing(Links &links, std::string fabric, const std::string &zone)
    : links_(links), fabric_(std::move(fabric)),
      map_("dns." + crypto::to_hex(crypto::sha256(zone)).substr(0, batch_key_bytes))
{
	links.add_map(fabric_, {.name = map_, .is_zonal = true},
		      std::bind_front(&GrantSharing::on_batch, this));
}

void GrantSharing::enqueue(std::span<const names::Grant> grants)
{
	if (fabric_.empty())
		return;
	const std::lock_guard lock(mutex_);
	std::copy_n(grants.begin(), std::min(grants.size(), unsent_limit_count - unsent_.size()),
		    std::back_inserter(unsent_));
}

// Runs on the fabric's thread, which must not spend time on signatures.
void GrantSharing::on_batch(const std::string &batch)
{
	const std::lock_guard lock(mutex_);
	if (batch.size() <= signer_bytes + signature_bytes ||
	    unread_bytes_ + batch.size() > unread_limit_bytes)
		return;
	unread_bytes_ += batch.size();
	unread_.push_back(batch);
}

void GrantSharing::receive(names::Grants &grants, std::int64_t lead_s)
{
	if (fabric_.empty() || !links_.find(fabric_))
		return;
	const std::int64_t now_s = grants.now_s();
	std::vector<names::Grant> received;
	for (const std::string &batch : take_verified())
		for (names::Grant &grant : names::decode_all(batch, -lead_s))
			if (grant.until_s > now_s || !grant.target.empty()) // Deny rules see expired aliases.
				received.push_back(std::move(grant));
	if (!received.empty())
		grants.adopt(std::move(received), policy_timeout);
}

// Takes the newest batches first.
std::vector<std::string> GrantSharing::take_verified()
{
	std::vector<std::string> batches, verified;
	for (const std::lock_guard lock(mutex_); !unread_.empty() && batches.size() < read_at_once_count;
	     unread_.pop_back()) {
		unread_bytes_ -= unread_.back().size();
		batches.push_back(std::move(unread_.back()));
	}
	for (const std::string_view batch : batches) {
		const std::string_view signer = batch.substr(0, signer_bytes),
				       grants = batch.substr(signer_bytes + signature_bytes);
		if (links_.find(fabric_).value()->trust().accepts(signer) &&
		    crypto::verify(signer, text(grants_label, map_, grants),
				   batch.substr(signer_bytes, signature_bytes))) {
			verified.emplace_back(grants);
			continue;
		}
		refused_count_++;
		const std::lock_guard lock(mutex_);
		refused_signer_ = signer;
	}
	return verified;
}

std::string GrantSharing::warning()
{
	const std::lock_guard lock(mutex_);
	if (refused_signer_.empty() || links_.find(fabric_).value()->trust().accepts(refused_signer_))
		return {};
	return text("this node ignores the DNS grants of signer ", crypto::to_base64(refused_signer_),
		    ": if that is a gateway of this site, add it to event_acl of fabric ", fabric_);
}

// Grants that the fabric does not accept now stay queued. A grant that fits in no batch is dropped.
void GrantSharing::send_queued(std::int64_t now_s, std::int64_t lead_s)
{
	if (fabric_.empty() || !links_.find(fabric_))
		return;
	for (std::size_t round = 0; round < batches_per_call; round++) {
		std::string batch;
		std::int64_t until_s = now_s + 1;
		std::unique_lock lock(mutex_);
		auto next = unsent_.begin();
		for (; next != unsent_.end() &&
		       batch.size() + next->group.size() + next->name.size() < batch_limit_bytes;
		     ++next) {
			names::encode(next->shifted(lead_s), batch);
			until_s = std::max(until_s, next->until_s);
		}
		const auto count = std::max<std::ptrdiff_t>(next - unsent_.begin(), !unsent_.empty());
		lock.unlock();
		if (count == 0 || (!batch.empty() && !send(batch, std::chrono::seconds(until_s - now_s))))
			return;
		lock.lock();
		unsent_.erase(unsent_.begin(), unsent_.begin() + count);
	}
}

Result<> GrantSharing::send(const std::string &grants, Duration lifetime)
{
	const crypto::SigningKey &signer = links_.find(fabric_).value()->trust().own();
	const std::string batch =
		text(signer.public_key,
		     crypto::sign(signer.private_pkcs8, text(grants_label, map_, grants)).value(), grants);
	const auto ttl = std::chrono::duration_cast<std::chrono::milliseconds>(
		std::min<Duration>(lifetime, fabric::event_retention));
	return links_.call(fabric_, [&](fabric::Fabric &own) {
		return own.put(map_, crypto::sha256(batch).substr(0, batch_key_bytes), batch, ttl);
	});
}

} // namespace neuwerk::daemon

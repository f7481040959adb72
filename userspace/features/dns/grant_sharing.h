// Shares grants with the other members of this zone, through a replicated map of the fabric `dns.fabric`.
#pragma once

#include "features/dns/proxy/grants.h"

#include <deque>

namespace neuwerk::daemon {

class Links;

// Safe from every thread, but only one may call receive() and send_queued().
class GrantSharing {
public:
	static constexpr std::size_t unsent_limit_count = 1 << 16;
	// A grant may belong to a policy that reaches this node a moment later.
	static constexpr Duration policy_timeout = std::chrono::seconds(5);

	// With an empty fabric name it shares nothing.
	GrantSharing(Links &links, std::string fabric, const std::string &zone);

	void enqueue(std::span<const names::Grant> grants);
	// `lead_s` converts the times of grants to Unix time.
	void receive(names::Grants &grants, std::int64_t lead_s);
	void send_queued(std::int64_t now_s, std::int64_t lead_s);
	// Counts the batches without a valid signature of an accepted signer.
	[[nodiscard]] std::uint64_t refused_count() const
	{
		return refused_count_;
	}
	// Names the last signer that was not accepted. Empty: there is none.
	[[nodiscard]] std::string warning();

private:
	void on_batch(const std::string &batch);
	[[nodiscard]] std::vector<std::string> take_verified();
	[[nodiscard]] Result<> send(const std::string &grants, Duration lifetime);

	Links &links_;
	const std::string fabric_, map_;
	std::atomic<std::uint64_t> refused_count_ = 0;
	std::mutex mutex_;
	std::deque<names::Grant> unsent_;
	std::vector<std::string> unread_;
	std::size_t unread_bytes_ = 0;
	std::string refused_signer_;
};

} // namespace neuwerk::daemon

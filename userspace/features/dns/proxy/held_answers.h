// Holds a DNS answer until the other gateways of the zone have its grants. The client's connection may go
// through any of them. Only the proxy's thread uses HeldAnswers.
#pragma once

#include "features/dns/proxy/grants.h"
#include "features/dns/proxy/wire.h"

#include <map>

namespace neuwerk::names {

// Identifies one delivery of grants. Deliveries end in ascending order, and 0 is no delivery.
using Ticket = std::uint64_t;

// Takes grants to the other gateways of the zone. No function blocks.
class Zone {
public:
	// `is_confirmed` is false if a gateway did not answer in time, or is too slow to be asked.
	using OnDelivered = std::function<void(Ticket, bool is_confirmed)>;

	virtual ~Zone() = default;
	[[nodiscard]] virtual bool has_gateways() const = 0; // that need the grants, including slow ones
	// Until then, the members are not known yet. The wait of an answer counts from this time.
	[[nodiscard]] virtual Instant starts_at() const = 0;
	// Returns 0 if the answer must leave without a confirmation.
	[[nodiscard]] virtual Ticket deliver(std::span<const Grant> grants) = 0;
	// `on_delivered` may run on any thread. It does not run after the next call of this function.
	virtual void set_listener(OnDelivered on_delivered) = 0;
};

struct WaitCounts {
	std::uint64_t waited = 0, unconfirmed = 0; // answers
	double time_sum_s = 0;
};

class HeldAnswers {
public:
	static constexpr std::size_t limit_count = 4096; // Further answers leave at once, unconfirmed.

	// A tick that is later than this follows a pause of the process, in which no grant could leave.
	static constexpr Duration pause_threshold = std::chrono::milliseconds(100);

	// Without a zone, no answer waits.
	HeldAnswers(Wire &wire, Zone *zone, Duration timeout) : wire_(wire), zone_(zone), timeout_(timeout) {}

	// Returns an empty list for Grants::Answered::undelivered, or null if no gateway needs the grants.
	[[nodiscard]] std::vector<Grant> *begin_answer();
	// Delivers that list. Returns the delivery for which an answer with these addresses must wait, which
	// may be that of an earlier answer.
	[[nodiscard]] Ticket end_answer(std::span<const Address> addresses);
	void reply(Ticket ticket, const Client &client, std::string_view message);

	void on_delivered(Ticket ticket, bool is_confirmed);
	void tick();
	[[nodiscard]] Instant deadline() const;

	[[nodiscard]] bool is_empty() const
	{
		return answers_.empty();
	}
	[[nodiscard]] const WaitCounts &counts() const
	{
		return counts_;
	}

private:
	struct Answer {
		Client client;
		std::string message;
		Instant since;
	};

	Wire &wire_;
	Zone *const zone_;
	const Duration timeout_;
	std::vector<Grant> undelivered_;
	std::map<Address, Ticket> in_transit_; // The zone bounds the grants that it has accepted.
	std::multimap<Ticket, Answer> answers_;
	Instant resumed_at_; // the end of the last pause
	WaitCounts counts_;
};

} // namespace neuwerk::names

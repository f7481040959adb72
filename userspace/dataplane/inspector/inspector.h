// Applies the TLS rules that need no decryption. docs/internals/tls-inspection.md describes the steps.
#pragma once

#include "dataplane/flows/tracker.h"
#include "dataplane/inspector/shared_inspection.h"
#include "dataplane/inspector/verdict_link.h"

#include <memory>
#include <vector>

namespace neuwerk::dataplane {

struct InspectorFrame {
	enum class Fate {
		released, // Pass it to Tracker::handle() as if it had just arrived on `port`.
		sent,     // Send it on `port` as it is.
		dropped,  // It was held. Count it under `verdict`.
	};
	Fate fate;
	std::uint8_t port;
	std::vector<std::uint8_t> bytes;
	nw_verdict verdict = NW_VERDICT_held_for_tls;
};

// Only for the packet thread. It never blocks, and reads no clock.
class Inspector {
public:
	// Attaches itself to the tracker, and adopts the inspected flows in its table. What is known of them
	// is kept in `directory`, which should be in memory (tmpfs). If it is empty, nothing is kept.
	Inspector(Tracker &tracker, VerdictLink &link, const std::string &directory, std::uint64_t now_ns);
	~Inspector();
	Inspector(const Inspector &) = delete;
	Inspector &operator=(const Inspector &) = delete;

	// Does a bounded amount of work: answers, timeouts, and flows that a new policy may deny.
	void advance(std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t next_due_ns() const;
	[[nodiscard]] std::vector<InspectorFrame> take_frames();

	// The rest serves flow sharing. `index` is the outbound entry of a TCP flow.
	[[nodiscard]] SharedInspection describe(std::uint32_t index) const;
	// Asks the proxy about a connection that has no entry yet. Returns the id of the question, or 0.
	[[nodiscard]] std::uint64_t ask(const nw_tuple &tuple, const TlsMetadata &metadata,
					std::uint64_t now_ns);
	void on_other_answers(std::function<void(const TlsAnswer &, std::uint64_t now_ns)> take);
	// `policy_version` is set if TLS rules apply. They have allowed whatever the client has sent.
	void adopt_copy(std::uint32_t index, const SharedInspection &shared,
			std::optional<std::uint32_t> policy_version, std::uint64_t now_ns);

private:
	class Impl;
	std::unique_ptr<Impl> impl_;
};

} // namespace neuwerk::dataplane

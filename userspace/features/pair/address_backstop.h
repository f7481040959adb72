// Carries out the decisions of AddressGuard on this host. Use it from one thread.
#pragma once

#include "controller/host/arp_probe.h"
#include "features/pair/address_guard.h"
#include "features/pair/floating_layout.h"

namespace neuwerk::daemon {

[[nodiscard]] bool has_marker(const Address &marker); // of keepalived_config.h

class AddressBackstop {
public:
	struct Options {
		bool uses_active_marker = false;
		bool is_in_cloud =
			false; // Its router answers ARP for every address, so a probe proves nothing.
	};
	explicit AddressBackstop(Options options) : options_(options) {}

	void apply(AddressGuard::Action action, const std::vector<FloatingAddress> &floating,
		   const Facts &ports, bool hears_stranger, Instant now);

private:
	[[nodiscard]] bool are_unclaimed(const std::vector<FloatingAddress> &floating, const Facts &ports,
					 bool hears_stranger, Instant now);
	void announce(const std::vector<FloatingAddress> &floating, const Facts &ports, Instant now);
	void report(const std::string &line);

	const Options options_;
	std::vector<ArpProbe> probes_;
	ArpAnnouncer announcer_;
	Instant probed_at_{}, announcement_due_{};
	unsigned announcements_left_ = 0;
	std::string last_report_;
};

} // namespace neuwerk::daemon

// Issues the short-lived intermediate CAs of data planes, and keeps one current on a data plane.
#pragma once

#include "base/clock.h"
#include "base/files.h"
#include "features/interception_ca/authority.h"

#include "neuwerk/v1/distribution.pb.h"

namespace neuwerk::interception {

// A data plane therefore intercepts for at least six days without a control plane.
inline constexpr std::int64_t intermediate_lifetime_s = 7 * day_s;
inline constexpr std::int64_t intermediate_renewal_s = day_s;
inline constexpr std::int64_t intermediate_warning_s = 4 * day_s; // before it expires
inline constexpr std::int64_t backdating_s = day_s;               // for clients whose clock is behind

// Runs on a control plane. Returns the intermediate, followed by the chain of the CA.
[[nodiscard]] Result<std::string> sign_request(const Authority &ca, const v1::IntermediateRequest &request,
					       std::int64_t now_s);

// What a data plane knows of its parent.
struct Parent {
	std::optional<std::string> ca; // its fingerprint; empty: there is no CA; nullopt: unknown
	bool is_cut_off = false;       // `ca` may be outdated.
};

// For one thread.
class IntermediateRenewer {
public:
	static constexpr Duration first_pause = std::chrono::seconds(5),
				  longest_pause = std::chrono::minutes(5);
	static constexpr std::int64_t file_format = 1;

	// Loads the intermediate that was saved at `path`.
	IntermediateRenewer(Files &files, const Clock &clock, std::string path);

	// Returns a certification request if one should be sent now.
	[[nodiscard]] std::optional<std::string> tick(const Parent &parent, std::int64_t now_s);
	void receive(const v1::IntermediateAnswer &answer, std::int64_t now_s);

	struct Held {
		std::string ca_fingerprint;
		Authority authority;
	};
	[[nodiscard]] const std::optional<Held> &held() const
	{
		return held_;
	}
	[[nodiscard]] std::string warning(std::int64_t now_s) const; // empty: none

private:
	[[nodiscard]] Result<> load();
	void save();
	[[nodiscard]] bool is_due(std::int64_t now_s) const;

	Files &files_;
	const Clock &clock_;
	const std::string path_;
	std::optional<Held> held_;
	std::optional<std::string> announced_; // at the last tick
	std::string wanted_;                   // the last CA that was announced
	std::string pending_key_pem_;          // of the request that has no answer yet
	std::string refusal_, save_error_;
	Instant request_due_ = Instant::min(), save_due_ = Instant::max();
	Duration pause_ = first_pause;
};

} // namespace neuwerk::interception

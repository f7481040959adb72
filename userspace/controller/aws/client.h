// Sends signed requests to AWS with the role of the instance, and renews its credentials.
#pragma once

#include "base/clock.h"
#include "controller/aws/metadata.h"
#include "controller/aws/settings.h"

#include <mutex>

namespace neuwerk::aws {

// Thread-safe. Every call may block for the timeouts of its requests. No error contains a credential.
class Client {
public:
	// AWS offers new credentials at least this long before the old ones expire.
	static constexpr std::chrono::minutes renewal_margin{5};
	// It is shorter than the margin, so credentials are renewed in time even if the wall clock is wrong.
	static constexpr std::chrono::minutes renewal_period{4};

	struct Dependencies {
		const Clock &clock;
		std::function<std::int64_t()> now_ms; // Unix time
		std::function<bool()> is_cancelled = {};
		api::Fetch fetch = api::fetch_with;
	};
	Client(Settings settings, Dependencies deps);

	[[nodiscard]] const Settings &settings() const
	{
		return settings_;
	}
	// Returns a URL without a path, such as https://ec2.eu-west-1.amazonaws.com. `prefix` precedes the
	// host of a public endpoint.
	[[nodiscard]] Result<std::string> endpoint_of(Service service, std::string_view prefix = {});
	// Returns the response for any status. If AWS rejects the credentials, it retries once with new ones.
	[[nodiscard]] Result<api::OutboundResponse> send(Service service,
							 const api::OutboundRequest &request);
	[[nodiscard]] Metadata metadata() const;

private:
	[[nodiscard]] Result<std::string> region_of(Service service);
	[[nodiscard]] Result<Credentials> credentials(bool were_rejected);
	[[nodiscard]] Result<api::OutboundResponse> send_once(Service service, api::OutboundRequest request,
							      bool is_retry);

	const Settings settings_;
	const Dependencies deps_;
	std::mutex mutex_; // guards the members below
	std::string own_region_;
	std::optional<Credentials> credentials_;
	Instant renewed_;
};

// Returns the Code of an XML error, or "". The rest of the body can repeat the session token.
[[nodiscard]] std::string error_code_of(const api::OutboundResponse &response);
// Whether new credentials can fix the error with this code.
[[nodiscard]] bool rejects_credentials(std::string_view code);

} // namespace neuwerk::aws

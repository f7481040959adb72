// Calls the Query API of EC2, version 2016-11-15.
//
// Each function blocks, and none repeats a failed call: the caller knows how long it may back off.
#pragma once

#include "controller/aws/client.h"
#include "controller/aws/xml.h"

namespace neuwerk::aws {

enum class Ec2Failure {
	unreachable,  // No response arrived, or the node has no credentials. The call may have been executed.
	throttled,    // RequestLimitExceeded
	server_error, // a status of 500 or above, or a response that EC2 would not send
	credentials,  // AWS rejects the signature, also with renewed credentials.
	denied,       // UnauthorizedOperation: the role lacks the right.
	not_found,    // a code that ends with ".NotFound"; also for a resource that was created just now
	rejected,     // any other error of the request
};

struct Ec2Error {
	Ec2Failure failure;
	std::string code; // such as "InvalidRoute.NotFound"; empty if the response has none
	std::string what; // for the operator; it starts with the action, and contains no credential

	// Whether the same call may succeed later without an operator.
	[[nodiscard]] bool is_transient() const;
	[[nodiscard]] Error to_error() const;
};

template <typename T = void>
using Ec2Result = std::expected<T, Ec2Error>;

struct Ec2Request {
	std::string action;
	// Such as {"RouteTableId.1", id}. The values are not encoded yet.
	std::vector<std::pair<std::string, std::string>> parameters = {};
	std::chrono::milliseconds timeout = std::chrono::seconds(10); // of each HTTP request
};

// Returns the element <ACTIONResponse>. A response with <return>false</return> is an error.
[[nodiscard]] Ec2Result<XmlElement> call_ec2(Client &client, const Ec2Request &request);

// Adds DryRun=true, and succeeds if EC2 answers DryRunOperation. AssignPrivateIpAddresses has no DryRun.
[[nodiscard]] Ec2Result<> dry_run_ec2(Client &client, Ec2Request request);

inline constexpr std::size_t ec2_page_limit_count = 100;

// Follows nextToken, and passes each response to `read_page`. A page may be empty although more follow.
// After an error the listing is incomplete, so discard what was read. The caller adds MaxResults, which EC2
// refuses together with a list of ids.
[[nodiscard]] Ec2Result<> list_ec2(Client &client, const Ec2Request &request,
				   const std::function<void(const XmlElement &)> &read_page);

} // namespace neuwerk::aws

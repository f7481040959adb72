// Encodes a request as a form, and classifies the errors of EC2.
#include "controller/aws/ec2.h"

#include "base/percent_encoding.h"
#include "base/printable.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::aws {

namespace {

constexpr std::string_view api_version = "2016-11-15";
constexpr std::size_t response_limit_bytes = 8 << 20, message_limit_bytes = 200;
constexpr std::string_view throttling_codes[] = {"RequestLimitExceeded", "Throttling", "ThrottlingException",
						 "RequestThrottled", "EC2ThrottledException"};
constexpr std::string_view signature_codes[] = {"SignatureDoesNotMatch", "IncompleteSignature",
						"InvalidClientTokenId", "MissingAuthenticationToken"};

std::unexpected<Ec2Error> fail_call(const Ec2Request &request, Ec2Failure failure, std::string_view what)
{
	return std::unexpected(Ec2Error{failure, {}, text(request.action, ": ", what)});
}

// A space becomes '+', as in the AWS SDK for Python. moto encodes a form again before it checks the
// signature.
std::string form_encoded(std::string_view value)
{
	std::string encoded;
	for (const char each : value)
		encoded += each == ' ' ? "+" : percent_encoded({&each, 1});
	return encoded;
}

std::string form_of(const Ec2Request &request)
{
	std::string form = text("Action=", request.action, "&Version=", api_version);
	for (const auto &[name, value] : request.parameters)
		form += text('&', form_encoded(name), '=', form_encoded(value));
	return form;
}

Ec2Failure failure_of(int status, const std::string &code)
{
	if (status == 429 || std::ranges::count(throttling_codes, code) != 0)
		return Ec2Failure::throttled;
	if (rejects_credentials(code) || std::ranges::count(signature_codes, code) != 0)
		return Ec2Failure::credentials;
	if (code.ends_with("UnauthorizedOperation") || code == "AccessDenied")
		return Ec2Failure::denied;
	if (code.ends_with(".NotFound"))
		return Ec2Failure::not_found;
	return status >= 500 || code.empty() ? Ec2Failure::server_error : Ec2Failure::rejected;
}

// The message of a signature error can repeat the session token, so only errors about the request show
// theirs.
std::string explanation_of(const Ec2Error &error, const std::string &action, const std::string &body)
{
	if (error.failure == Ec2Failure::denied)
		return text("the role of the instance lacks ec2:", action, " for this resource");
	if (error.failure == Ec2Failure::credentials)
		return "check the role of the instance, cloud.aws.ec2_region and the clock of this node";
	if (error.failure != Ec2Failure::not_found && error.failure != Ec2Failure::rejected)
		return {};
	const auto root = parse_xml(body);
	return root ? printable(root->text_of("Errors/Error/Message").substr(0, message_limit_bytes)) : "";
}

Ec2Error error_of(const Ec2Request &request, const api::OutboundResponse &response)
{
	const std::string code = error_code_of(response);
	Ec2Error error{failure_of(response.status, code), code, {}};
	const std::string explanation = explanation_of(error, request.action, response.body);
	error.what =
		text(request.action, ": EC2 answered with status ", response.status,
		     code.empty() ? "" : " (" + code + ')', explanation.empty() ? "" : ": ", explanation);
	return error;
}

} // namespace

bool Ec2Error::is_transient() const
{
	return failure == Ec2Failure::unreachable || failure == Ec2Failure::throttled ||
	       failure == Ec2Failure::server_error;
}

Error Ec2Error::to_error() const
{
	return {failure == Ec2Failure::denied ? ErrorKind::forbidden : ErrorKind::unavailable, what};
}

Ec2Result<XmlElement> call_ec2(Client &client, const Ec2Request &request)
{
	const auto response = client.endpoint_of(Service::ec2).and_then([&](const std::string &endpoint) {
		return client.send(Service::ec2,
				   {.url = endpoint + '/',
				    .timeout_ms = request.timeout.count(),
				    .headers = {"Content-Type: application/x-www-form-urlencoded"},
				    .form = form_of(request),
				    .limit_bytes = response_limit_bytes});
	});
	if (!response)
		return fail_call(request, Ec2Failure::unreachable, response.error().what);
	if (response->status != 200)
		return std::unexpected(error_of(request, *response));
	auto root = parse_xml(response->body);
	if (!root)
		return fail_call(request, Ec2Failure::server_error, root.error().what);
	if (root->name != request.action + "Response")
		return fail_call(request, Ec2Failure::server_error,
				 "the response does not come from EC2; check cloud.aws.ec2_endpoint");
	if (root->text_of("return") == "false")
		return fail_call(request, Ec2Failure::server_error, "EC2 did not execute the call");
	return std::move(*root);
}

Ec2Result<> dry_run_ec2(Client &client, Ec2Request request)
{
	request.parameters.emplace_back("DryRun", "true");
	const auto response = call_ec2(client, request);
	if (response)
		return fail_call(request, Ec2Failure::rejected,
				 "the endpoint ignored DryRun and executed the call");
	if (response.error().code == "DryRunOperation")
		return {};
	return std::unexpected(response.error());
}

Ec2Result<> list_ec2(Client &client, const Ec2Request &request,
		     const std::function<void(const XmlElement &)> &read_page)
{
	Ec2Request next = request;
	for (std::size_t page_count = 0; page_count < ec2_page_limit_count; page_count++) {
		const auto page = NW_TRY(call_ec2(client, next));
		read_page(page);
		const std::string token = page.text_of("nextToken");
		if (token.empty())
			return {};
		next = request;
		next.parameters.emplace_back("NextToken", token);
	}
	return fail_call(request, Ec2Failure::server_error,
			 text("the listing has more than ", ec2_page_limit_count, " pages"));
}

} // namespace neuwerk::aws

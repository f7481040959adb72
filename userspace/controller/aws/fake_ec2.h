// Gives unit tests a Client that receives prepared responses.
#pragma once

#include "base/text.h"
#include "controller/aws/ec2.h"

#include <deque>

namespace neuwerk::aws {

struct FakeEc2 {
	ManualClock clock;
	std::deque<api::OutboundResponse> answers; // Without one, the request times out.
	std::vector<std::string> forms;            // of the requests so far
	Client client{{{"eu-west-1", "https://api.test"}, "http://metadata.test"},
		      {clock, [] { return 0; }, {}, std::bind_front(&FakeEc2::fetch, this)}};

	static api::OutboundResponse error(int status, std::string_view code)
	{
		return {status, text("<Response><Errors><Error><Code>", code,
				     "</Code><Message>the message</Message></Error></Errors></Response>")};
	}

	Result<api::OutboundResponse> fetch(const api::OutboundRequest &request,
					    const api::OutboundOptions &options)
	{
		if (request.url.ends_with("/role"))
			return api::OutboundResponse{200, R"({"AccessKeyId": "id", "SecretAccessKey": "key",
				"Token": "token", "Expiration": "2100-01-01T00:00:00Z"})"};
		if (!options.signing)
			return api::OutboundResponse{200, "role"};
		forms.push_back(request.form);
		if (answers.empty())
			return fail(ErrorKind::unavailable, "timeout");
		api::OutboundResponse answer = std::move(answers.front());
		answers.pop_front();
		return answer;
	}
};

} // namespace neuwerk::aws

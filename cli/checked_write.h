// Writes an object only if it is still as the command has read it.
#pragma once

#include "session/session.h"

namespace neuwerk::cli {

// Works like Session::send(), and sends the entity tag as If-Match unless it is empty.
[[nodiscard]] inline Result<> send_if_unchanged(const Session &session, const std::string &etag,
						const char *method, const std::string &path, const Json &body,
						const Session::Render &render)
{
	const auto answer = NW_TRY(
		session.client().send({.method = method,
				       .path = path,
				       .body = body.is_null() ? "" : body.compact(),
				       .content_type = "application/json",
				       .headers = etag.empty() ? Headers() : Headers{{"If-Match", etag}}}));
	session.print(render(answer.json));
	session.warn_of(answer.response);
	return {};
}

} // namespace neuwerk::cli

// Implements `rotate root-key`, `rotate bundle-key` and `rotate api-ca`.
#include "base/text.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

std::string describe_root_key(const Json &answer)
{
	std::string lines =
		text("replaced the root key; records encrypted again: ", answer["resealed"].number(), '\n');
	for (const Json &kid : answer["dropped_tokens"].items())
		lines += text("bootstrap token ", kid.text(), " opens no new backup\n");
	return lines + "take a new backup\n";
}

std::string describe_bundle_key(const Json &answer)
{
	return text("replaced the key that signs bundles with ", answer["signing_key"].text(),
		    "\n`neuwerkctl config progress` shows the data planes that have not followed yet\n"
		    "take a new backup\n");
}

std::string describe_api_ca(const Json &answer)
{
	return text("replaced the CA of the API; SHA-256 ", answer["fingerprint"].text(),
		    "\neach node writes the new ca.crt within ten seconds: give it to your clients, in place "
		    "of the former one\n");
}

Handler rotation(const char *words, const char *path, std::string (*describe)(const Json &))
{
	const auto rotate = [path, describe](Session &session) {
		return session.send("POST", path, {}, [&](const Json &answer) {
			return session.is_table() ? describe(answer) : as_object(session.style)(answer);
		});
	};
	return {.words = words, .run = rotate, .local = true};
}

} // namespace

std::vector<Handler> rotate_handlers()
{
	return {rotation("rotate root-key", "/api/v1/local/root-key/rotate", describe_root_key),
		rotation("rotate bundle-key", "/api/v1/local/bundle-key/rotate", describe_bundle_key),
		rotation("rotate api-ca", "/api/v1/local/api-ca/rotate", describe_api_ca)};
}

} // namespace neuwerk::cli

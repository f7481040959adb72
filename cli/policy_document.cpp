// A policy document on its way to the API.
#include "policy_document.h"

#include "base/error_cause.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "saved_revision.h"

namespace neuwerk::cli {

namespace {

// By its ending, else by its first character: the API needs to know.
const char *content_type_of(const std::string &file, const std::string &document)
{
	if (file.ends_with(".json"))
		return "application/json";
	if (file.ends_with(".yaml") || file.ends_with(".yml"))
		return "application/yaml";
	return looks_like_json(document) ? "application/json" : "application/yaml";
}

Error named(const Document &document, Error error)
{
	const bool is_too_large = error.cause == ErrorCause::body_too_large;
	if (document.name.empty() || (error.kind != ErrorKind::invalid_argument && !is_too_large))
		return error;
	// In a comparison the document is the side "to". A name replaces the server's "from" or "to".
	const std::size_t side_end = error.what.find(':');
	if (error.cause == ErrorCause::invalid_from_policy)
		error.what.replace(0, side_end, "the policy that it is compared with");
	else if (error.cause == ErrorCause::invalid_to_policy)
		error.what.replace(0, side_end, document.name);
	else
		error.what = text(document.name, ": ", error.what,
				  is_too_large ? "; increase api.policy_body_max_mib" : "");
	return error;
}

} // namespace

Result<Document> read_document(const Session &session, const std::string &option)
{
	const std::string file = session.words.get(option);
	if (file.empty())
		return Document{};
	auto read = read_file(session.world, file);
	if (!read)
		return std::unexpected(read.error());
	Document document{
		.name = file == "-" ? "standard input" : file, .text = std::move(*read), .content_type = {}};
	if (document.text.empty())
		return fail(ErrorKind::invalid_argument, text(document.name, ": empty"));
	document.content_type = content_type_of(file, document.text);
	auto saved = policy_in_saved_revision(document.text);
	if (!saved)
		return std::unexpected(named(document, saved.error()));
	if (*saved)
		document.text = std::move(**saved);
	return document;
}

Result<Answer> send_document(const Session &session, const Document &document, const char *method,
			     const std::string &path, Headers headers)
{
	if (!document.text.empty()) // written by a person or a generator: an empty list is no "any"
		headers.emplace_back("Prefer", "handling=strict");
	return session.client()
		.send({.method = method,
		       .path = path,
		       .body = document.text,
		       .content_type = document.content_type,
		       .headers = std::move(headers),
		       .patience = policy_patience})
		.transform_error([&](Error error) { return named(document, std::move(error)); });
}

void print_outcome(const Session &session, const Json &outcome)
{
	session.print(session.is_table() ? outcome_text(outcome) : structured(outcome, session.style.format));
}

} // namespace neuwerk::cli

// neuwerkctl context: the appliances that you know, by name.
#include "base/text.h"
#include "client/client.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

struct Book {
	std::string path;
	Contexts contexts;
};

Result<Book> open_book(const Session &session)
{
	auto path = contexts_path(session.world.variable);
	if (!path)
		return std::unexpected(path.error());
	auto contexts = read_contexts(*session.world.files, *path);
	if (!contexts)
		return std::unexpected(contexts.error());
	return Book{std::move(*path), std::move(*contexts)};
}

Result<> close_book(const Session &session, const Book &book, const std::string &line,
		    const std::string &name)
{
	const auto written = write_contexts(*session.world.files, book.path, book.contexts);
	if (!written)
		return written;
	session.done(line, Json::object({{"name", name}, {"current", book.contexts.current}}));
	return {};
}

std::unexpected<Error> no_context(const Book &book, const std::string &name)
{
	std::vector<std::string> known;
	for (const auto &[each, target] : book.contexts.targets)
		known.push_back(each);
	const std::string near = nearest(name, known);
	return fail(ErrorKind::not_found, text("context '", name, "': not found in ", book.path,
					       near.empty() ? "" : text("; did you mean ", near, '?')));
}

std::string token_state(const std::string &token, std::int64_t now_s)
{
	const auto claims = read_claims(token);
	const bool is_over = claims && claims->end_s != 0 && claims->end_s < now_s;
	return token.empty() ? "no" : is_over ? "expired" : "yes";
}

Result<> list(const Session &session)
{
	const auto book = open_book(session);
	if (!book)
		return std::unexpected(book.error());
	Json::Array rows;
	for (const auto &[name, target] : book->contexts.targets)
		rows.push_back(Json::object(
			{{"current", name == book->contexts.current ? "*" : ""},
			 {"name", name},
			 {"appliance", target.server.empty() ? "unix:" + target.socket : target.server},
			 {"ca", target.ca},
			 {"token", token_state(target.token, session.world.now_s())}}));
	session.print(listed(rows,
			     {{"CURRENT", "current"},
			      {"NAME", "name"},
			      {"APPLIANCE", "appliance"},
			      {"CA", "ca"},
			      {"TOKEN", "token"}},
			     "no contexts: using the local socket", session.style));
	return {};
}

Result<> use(const Session &session)
{
	auto book = open_book(session);
	if (!book)
		return std::unexpected(book.error());
	const std::string name = session.words.get("NAME");
	if (!book->contexts.targets.contains(name))
		return no_context(*book, name);
	book->contexts.current = name;
	return close_book(session, *book, text("context ", name, " is now the current context"), name);
}

// Says what would fail later: a certificate file that is not there, a token that is over.
void warn_about(const Session &session, const Target &target)
{
	if (!target.ca.empty()) {
		const auto content = session.world.files->read(target.ca);
		if (!content)
			session.warn(content.error().what);
		else if (content->find("-----BEGIN ") == std::string::npos)
			session.warn(text(target.ca, ": no certificate in PEM form"));
	}
	const auto claims = read_claims(target.token);
	if (claims && claims->end_s != 0 && claims->end_s < session.world.now_s())
		session.warn(text("the token of ", claims->sub, " expired at ", format_time(claims->end_s)));
}

// What the line says of the target, on top of what it was.
Result<> change(const Session &session, Target &target)
{
	const Words &words = session.words;
	if (words.has("--socket"))
		target = {.socket = absolute_path(words.get("--socket"), session.world.variable)};
	if (words.has("--server")) {
		auto server = parse_server(words.get("--server"));
		if (!server)
			return std::unexpected(server.error());
		target.server = std::move(*server);
		target.socket.clear();
	}
	if (words.has("--token") || words.has("api-token-file")) {
		auto token = words.has("api-token-file")
				     ? read_token(session.world, words.get("api-token-file"))
				     : token_in(words.get("--token"), "--token");
		if (!token)
			return std::unexpected(token.error());
		target.token = std::move(*token);
	}
	if (words.has("--ca"))
		target.ca = absolute_path(words.get("--ca"), session.world.variable);
	return {};
}

// What is not given stays; a context that did not exist becomes the current one when there is none.
Result<> set(const Session &session)
{
	auto book = open_book(session);
	if (!book)
		return std::unexpected(book.error());
	const std::string name = session.words.get("NAME");
	Target target = book->contexts.targets[name];
	if (const auto changed = change(session, target); !changed)
		return changed;
	if (target.socket.empty() && target.server.empty())
		return fail(ErrorKind::invalid_argument,
			    text("context '", name, "': give it a --server or a --socket"));
	warn_about(session, target);
	book->contexts.targets[name] = std::move(target);
	std::string &current = book->contexts.current;
	if (current.empty())
		current = name;
	const std::string other = current == name ? "" : text("; the current context is ", current);
	return close_book(session, *book, text("context ", name, " is stored in ", book->path, other), name);
}

Result<> erase(const Session &session)
{
	auto book = open_book(session);
	if (!book)
		return std::unexpected(book.error());
	const std::string name = session.words.get("NAME");
	if (book->contexts.targets.erase(name) == 0)
		return no_context(*book, name);
	const bool was_in_use = book->contexts.current == name;
	if (was_in_use)
		book->contexts.current.clear();
	return close_book(session, *book,
			  text("context ", name, " is removed",
			       was_in_use ? "; commands now use the local socket" : ""),
			  name);
}

} // namespace

std::vector<Handler> context_handlers()
{
	return {
		{.words = "context list", .run = list, .offline = true},
		{.words = "context use", .run = use, .offline = true},
		{.words = "context set",
		 .run = set,
		 .check = [](const Words &words) -> Result<> {
			 if (words.has("--socket") && words.has("--server"))
				 return fail(ErrorKind::invalid_argument,
					     "--socket and --server are mutually exclusive");
			 return {};
		 },
		 .offline = true},
		{.words = "context remove", .run = erase, .offline = true},
	};
}

} // namespace neuwerk::cli

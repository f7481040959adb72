// The appliances that this person knows.
#include "client/contexts.h"

#include "base/text.h"
#include "client/client.h"
#include "base/yaml/quoting.h"
#include "base/yaml/tree.h"

#include <filesystem>

namespace neuwerk::cli {

namespace {

using ValueKind = yaml::Value::Kind;

struct Field {
	const char *key;
	std::string Target::*value;
};
constexpr Field fields[] = {
	{"socket", &Target::socket},
	{"server", &Target::server},
	{"ca", &Target::ca},
	{"token", &Target::token},
};

std::string name_of(const yaml::Value &key)
{
	return key.kind == ValueKind::scalar ? key.scalar
	       : key.kind == ValueKind::null ? "null"
					     : "(not a name)";
}

std::string scalar_of(const std::string &value)
{
	return yaml::is_plain_word(value) ? value : yaml::double_quoted(value);
}

Result<Target> read_target(const std::string &path, const std::string &name, const yaml::Value &node)
{
	Target target;
	if (node.kind != ValueKind::mapping)
		return fail(ErrorKind::invalid_argument, text(path, ": contexts.", name, ": not a map"));
	for (std::size_t i = 0; i < node.keys.size(); i++) {
		const std::string key = name_of(*node.keys[i]);
		const Field *found = nullptr;
		for (const Field &field : fields)
			if (key == field.key)
				found = &field;
		if (!found || node.items[i]->kind != ValueKind::scalar)
			return fail(ErrorKind::invalid_argument,
				    text(path, ": contexts.", name, '.', key,
					 ": not one of socket, server, ca, token with a string"));
		target.*found->value = node.items[i]->scalar;
	}
	if (target.socket.empty() == target.server.empty())
		return fail(ErrorKind::invalid_argument,
			    text(path, ": contexts.", name, ": give it either a socket or a server"));
	return target;
}

Result<Contexts> read_document(const std::string &path, const yaml::Value &document)
{
	Contexts contexts;
	if (document.kind == ValueKind::null)
		return contexts;
	if (document.kind != ValueKind::mapping)
		return fail(ErrorKind::invalid_argument, text(path, ": not a map"));
	for (std::size_t i = 0; i < document.keys.size(); i++) {
		const std::string key = name_of(*document.keys[i]);
		const yaml::Value &value = *document.items[i];
		if (key == "current" && value.kind == ValueKind::scalar) {
			contexts.current = value.scalar;
		} else if (key == "contexts" &&
			   (value.kind == ValueKind::mapping || value.kind == ValueKind::null)) {
			for (std::size_t k = 0; k < value.keys.size(); k++) {
				const std::string name = name_of(*value.keys[k]);
				auto target = read_target(path, name, *value.items[k]);
				if (!target)
					return std::unexpected(target.error());
				contexts.targets[name] = std::move(*target);
			}
		} else {
			return fail(ErrorKind::invalid_argument,
				    text(path, ": ", key, ": unknown key, or a value of the wrong type"));
		}
	}
	return contexts;
}

} // namespace

Result<std::string> contexts_path(const Variable &variable)
{
	if (const auto directory = variable("XDG_CONFIG_HOME"); directory && !directory->empty())
		return *directory + "/neuwerk/config.yaml";
	if (const auto home = variable("HOME"); home && !home->empty())
		return *home + "/.config/neuwerk/config.yaml";
	return fail(ErrorKind::invalid_argument, "contexts: neither XDG_CONFIG_HOME nor HOME is set");
}

Result<Contexts> read_contexts(Files &files, const std::string &path)
{
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return Contexts{};
	if (!content)
		return std::unexpected(content.error());
	const auto words = decoded(*content, path);
	if (!words)
		return std::unexpected(words.error());
	const auto tree = yaml::read_tree(*words);
	if (!tree)
		return fail(ErrorKind::invalid_argument, text(path, ": ", tree.error().what));
	return read_document(path, *tree->root);
}

Result<> write_contexts(Files &files, const std::string &path, const Contexts &contexts)
{
	if (contexts.targets.size() > Contexts::count_limit)
		return fail(ErrorKind::resource_exhausted,
			    text(path, ": more than ", Contexts::count_limit, " contexts"));
	std::string out =
		contexts.current.empty() ? "" : text("current: ", scalar_of(contexts.current), '\n');
	out += contexts.targets.empty() ? "contexts: {}\n" : "contexts:\n";
	for (const auto &[name, target] : contexts.targets) {
		out += text("  ", scalar_of(name), ":\n");
		for (const Field &field : fields)
			if (!(target.*field.value).empty())
				out += text("    ", field.key, ": ", scalar_of(target.*field.value), '\n');
	}
	if (const auto made = make_directories(directory_of(path)); !made)
		return made;
	return write_whole(files, path, out);
}

std::string absolute_path(std::string_view path, const Variable &variable)
{
	std::string whole(path.starts_with("unix:") ? path.substr(5) : path);
	if (const auto home = variable("HOME"); whole.starts_with("~/") && home)
		whole.replace(0, 1, *home);
	std::error_code fault; // the directory we stand in was removed
	const auto found = std::filesystem::absolute(whole, fault);
	return fault ? whole : found.lexically_normal().string();
}

Result<std::string> parse_server(std::string_view words)
{
	std::string server(words);
	if (server.starts_with("http://"))
		return fail(ErrorKind::invalid_argument,
			    text("server: '", words, "' would send the token unencrypted: use https://",
				 server.substr(7)));
	if (server.find("://") == std::string::npos)
		server = "https://" + server;
	while (server.ends_with('/'))
		server.pop_back();
	const std::string_view rest = std::string_view(server).substr(server.find("://") + 3);
	if (const auto slash = rest.find('/');
	    server.starts_with("https://") && slash != rest.npos && slash > 0)
		return fail(ErrorKind::invalid_argument, text("server: '", words, "' has a path: https://",
							      rest.substr(0, slash), " is enough"));
	if (!server.starts_with("https://") || rest.empty() ||
	    rest.find_first_of("/?#@ ") != std::string_view::npos)
		return fail(ErrorKind::invalid_argument,
			    text("server: '", words, "' is not a URL such as https://10.0.0.1:8443"));
	return server;
}

Result<Target> choose_target(const Wanted &wanted, const Contexts &contexts, const Variable &variable)
{
	const auto environment = [&](const char *name) { return variable(name).value_or(""); };
	std::vector<std::string> known;
	for (const auto &[name, context] : contexts.targets)
		known.push_back(name);
	Target target;
	std::string context_name;
	const auto from_context = [&](const std::string &name) -> Result<> {
		const auto found = contexts.targets.find(name);
		if (const std::string near = nearest(name, known); found == contexts.targets.end())
			return fail(ErrorKind::not_found,
				    text("context '", name, "': not found; ",
					 near.empty() ? "see `neuwerkctl context list`"
						      : text("did you mean ", near, '?')));
		target = found->second;
		context_name = name;
		return {};
	};
	Result<> taken;
	if (!wanted.socket.empty() || !wanted.server.empty())
		target = {.socket = wanted.socket, .server = wanted.server};
	else if (!wanted.context.empty())
		taken = from_context(wanted.context);
	else if (!environment("NEUWERK_SOCKET").empty())
		target.socket = environment("NEUWERK_SOCKET");
	else if (!environment("NEUWERK_SERVER").empty())
		target.server = environment("NEUWERK_SERVER");
	else if (!environment("NEUWERK_CONTEXT").empty())
		taken = from_context(environment("NEUWERK_CONTEXT"));
	else if (!contexts.current.empty())
		taken = from_context(contexts.current);
	else
		target.socket = default_socket;
	if (!taken)
		return std::unexpected(taken.error());
	if (!target.socket.empty())
		return Target{.socket = target.socket}; // whoever may open it is known by that
	auto server = parse_server(target.server);
	if (!server)
		return std::unexpected(server.error());
	target.server = std::move(*server);
	if (!wanted.ca.empty())
		target.ca = wanted.ca;
	else if (target.ca.empty())
		target.ca = environment("NEUWERK_CA");
	std::string origin = text("context '", context_name, "': its token");
	if (!wanted.token.empty()) {
		origin = "--token";
		target.token = wanted.token;
	} else if (target.token.empty()) {
		origin = "$NEUWERK_TOKEN";
		target.token = environment("NEUWERK_TOKEN");
	}
	if (target.token.empty())
		return target;
	auto token = token_in(target.token, origin);
	if (!token)
		return std::unexpected(token.error());
	target.token = std::move(*token);
	return target;
}

} // namespace neuwerk::cli

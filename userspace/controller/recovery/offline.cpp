// Edits the bootstrap token file, and lists and resets the files of a node's identity.
#include "controller/recovery/offline.h"

#include "api/api.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/pki.h"
#include "base/crypto/crypto.h"
#include "controller/recovery/replacement.h"
#include "controller/recovery/take_over.h"
#include "store/identity/identity.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

constexpr std::size_t token_bytes = 32;

// Validates the file with the cluster's parser, and returns it as JSON so that unknown fields are kept.
Result<json::object> read_tokens(Files &files, const std::string &path)
{
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return json::object{{"tokens", json::array()}};
	if (!content)
		return std::unexpected(content.error());
	NW_TRY(cluster::load_bootstrap_tokens(files, path));
	std::string converted;
	const auto readable = NW_TRY(utf8_of(*content, converted)); // as load_bootstrap_tokens read it
	return json::parse(readable).as_object();
}

Result<> write_tokens(Files &files, const std::string &path, const json::object &document)
{
	const std::string content = json::serialize(document) + '\n';
	NW_TRY(cluster::parse_bootstrap_tokens(content));
	NW_TRY(make_directories(directory_of(path)));
	return write_whole(files, path, content, 0600);
}

std::string data_directory_of(const Config &config)
{
	return config.cluster ? config.cluster->data_directory : config.paths.state + "/cluster";
}

} // namespace

std::string token_path_of(const Config &config)
{
	return config.cluster ? config.cluster->token_path : config.paths.state + "/bootstrap-token";
}

Result<> add_bootstrap_token(Files &files, const std::string &path, const std::string &kid,
			     std::int64_t now_ms, const std::string &data_plane_path)
{
	auto document = NW_TRY(read_tokens(files, path));
	json::array &tokens = document.at("tokens").as_array();
	for (const json::value &token : tokens)
		if (token.at("kid").as_string() == kid)
			return fail(ErrorKind::conflict,
				    text("bootstrap token: kid '", kid, "' is in ", path,
					 " already: choose another, or remove that one first"));
	json::object token{{"kid", kid},
			   {"token", text("hex:", crypto::to_hex(crypto::random_bytes(token_bytes)))}};
	if (!data_plane_path.empty()) {
		if (is_there(data_plane_path))
			return fail(ErrorKind::conflict, text("bootstrap token: ", data_plane_path,
							      " exists: choose another file"));
		token["roles"] = {"data_plane", "relay"};
		NW_TRY(write_tokens(files, data_plane_path, {{"tokens", json::array{token}}}));
	} else if (!tokens.empty()) {
		token["valid_from"] = format_time(now_ms);
	}
	tokens.push_back(std::move(token));
	return write_tokens(files, path, document);
}

Result<> remove_bootstrap_token(Files &files, const std::string &path, const std::string &kid)
{
	auto document = NW_TRY(read_tokens(files, path));
	json::array &tokens = document.at("tokens").as_array();
	const auto token = std::ranges::find_if(
		tokens, [&](const json::value &each) { return each.at("kid").as_string() == kid; });
	if (token == tokens.end())
		return fail(ErrorKind::not_found, text("bootstrap token: kid '", kid, "' is not in ", path));
	if (tokens.size() == 1)
		return fail(ErrorKind::conflict, text("bootstrap token: '", kid, "' is the only token in ",
						      path, ": create another one first"));
	tokens.erase(token);
	return write_tokens(files, path, document);
}

cluster::IdentityPaths identity_paths_of(const Config &config)
{
	const std::string data = data_directory_of(config);
	return {.node_id = config.cluster ? config.cluster->node_id_path : config.paths.state + "/node_id",
		.incarnation = data + "/incarnation",
		.tls_directory = data + "/tls",
		.store_directory = config.paths.state + "/store",
		.other_files = {data + "/members", data + "/founding", data + "/joining",
				data + "/advertised", data + "/stays-apart", data + "/set-back",
				take_over_path_of(config), restoring_path_of(config)}};
}

Result<std::string> forget_identity(Files &files, const Config &config)
{
	cluster::IdentityPaths paths = identity_paths_of(config);
	for (const FabricConfig &fabric : config.gossip.fabrics)
		paths.other_files.push_back(fabric.node_key_path);
	if (config.subscription) { // its cached policy stays
		const std::string &cache = config.subscription->cache_directory;
		paths.tls_directory = cache + "/tls";
		paths.other_files.insert(paths.other_files.end(), {cache + "/node_id", cache + "/directives",
								   cache + "/interception.key"});
	}
	const api::TlsMaterial https = api::tls_material_of({.directory = config.http.tls_directory,
							     .certificate_path = config.http.certificate_path,
							     .key_path = config.http.key_path,
							     .ca_path = config.http.ca_path,
							     .names = {},
							     .now_s = 0});
	// The certificate comes last, because it shows that neuwerkd generated the other files.
	if (const auto leaf = files.read(https.certificate_path); leaf && api::is_own_leaf(*leaf)) {
		for (const std::string &path : {https.ca_path, https.key_path, https.certificate_path})
			paths.other_files.push_back(path);
		// This key is from the earlier Rust implementation. Without its certificate it would look
		// like an operator's incomplete CA.
		if (const auto moved = files.rename(https.ca_key_path, https.ca_key_path + ".before-reset");
		    !moved && moved.error().kind != ErrorKind::not_found)
			return std::unexpected(moved.error());
	}
	return cluster::reset_identity(files, paths);
}

std::string restoring_path_of(const Config &config)
{
	return config.paths.state + "/restoring";
}

std::string marker_path_of(const Config &config)
{
	return data_directory_of(config) + "/migrations/local-seed-v1.json";
}

} // namespace neuwerk::daemon

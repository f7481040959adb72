// Writes PEM bundles and a Java key store.
#include "sandbox/trust.h"

#include "base/big_endian.h"
#include "base/crypto/crypto.h"
#include "base/spelling.h"
#include "base/text.h"
#include "sandbox/layout.h"

#include <openssl/sha.h>
#include <set>

namespace neuwerk::cli {

namespace {

using namespace std::string_view_literals;

constexpr const char *system_bundle = "/etc/ssl/certs/ca-certificates.crt";
constexpr const char *system_java_store = "/etc/ssl/certs/java/cacerts", *java_variable = "JAVA_TOOL_OPTIONS";
constexpr std::array ca_variables{"SSL_CERT_FILE",      "CURL_CA_BUNDLE",
				  "REQUESTS_CA_BUNDLE", "PIP_CERT",
				  "GIT_SSL_CAINFO",     "NODE_EXTRA_CA_CERTS",
				  "AWS_CA_BUNDLE",      "DENO_CERT",
				  "CARGO_HTTP_CAINFO",  "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"};
constexpr auto pem_begin = "-----BEGIN CERTIFICATE-----"sv, pem_end = "-----END CERTIFICATE-----"sv;
constexpr auto java_store_header = "\xfe\xed\xfe\xed\0\0\0\2"sv;

std::string read_as_caller(World &world, const Caller &caller, const std::string &path)
{
	std::string content;
	(void)caller.with_file_access([&] {
		return world.files->read(path).transform([&](const std::string &read) { content = read; });
	});
	return content;
}

std::string trusted_by(World &world, const Caller &caller, const char *variable)
{
	const std::string pem = read_as_caller(world, caller, world.variable(variable).value_or(""));
	return pem.empty() ? pem : pem + '\n';
}

// Returns the text between the markers of each certificate.
std::set<std::string_view> certificates_in(std::string_view pem)
{
	std::set<std::string_view> found;
	for (std::size_t begin = pem.find(pem_begin); begin != pem.npos; begin = pem.find(pem_begin, begin)) {
		begin += pem_begin.size();
		found.insert(pem.substr(begin, pem.find(pem_end, begin) - begin));
	}
	return found;
}

// Java checks this digest only if a program gives it a password, usually the default one.
std::string java_digest(const std::string &store)
{
	const std::string input = text("\0c\0h\0a\0n\0g\0e\0i\0t"sv, "Mighty Aphrodite", store);
	std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
	SHA1(reinterpret_cast<const unsigned char *>(input.data()), input.size(), digest.data());
	return {digest.begin(), digest.end()};
}

// A trust store that the caller has chosen is the base of ours.
std::string usual_java_store(World &world, const Caller &caller)
{
	constexpr std::string_view option = "-Djavax.net.ssl.trustStore=";
	const std::string options = world.variable(java_variable).value_or("");
	if (const std::size_t found = options.rfind(option); found != std::string::npos) {
		const std::size_t begin = found + option.size();
		return read_as_caller(world, caller, options.substr(begin, options.find(' ', begin) - begin));
	}
	const auto home = world.variable("JAVA_HOME");
	return read_as_caller(world, caller, home ? *home + "/lib/security/cacerts" : system_java_store);
}

} // namespace

std::string callers_certificates(World &world, const Caller &caller)
{
	std::string all, unique;
	for (const char *variable : ca_variables)
		all += trusted_by(world, caller, variable);
	for (const std::string_view certificate : certificates_in(all))
		unique += text(pem_begin, certificate, pem_end, '\n');
	return unique;
}

std::string java_trust_store(std::string_view base, std::string_view pem)
{
	constexpr std::size_t count_bytes = 4, entries_at = java_store_header.size() + count_bytes;
	std::size_t count = 0;
	std::string entries;
	if (base.starts_with(java_store_header) && base.size() >= entries_at + SHA_DIGEST_LENGTH) {
		count = number_of(base.substr(java_store_header.size(), count_bytes));
		entries = base.substr(entries_at, base.size() - entries_at - SHA_DIGEST_LENGTH);
	}
	for (const std::string_view certificate : certificates_in(pem)) {
		std::string base64(certificate);
		std::erase_if(base64, [](char letter) { return blanks.contains(letter); });
		const auto der = crypto::from_base64(base64);
		if (!der)
			continue;
		// An entry has its kind, an alias, a time, and the type and the bytes of a certificate.
		const std::string alias = text("neuwerk-", count++);
		entries += text(big_endian(2, 4), big_endian(alias.size(), 2), alias, big_endian(0, 8),
				"\0\5X.509"sv, big_endian(der->size(), 4), *der);
	}
	const std::string store = text(java_store_header, big_endian(count, count_bytes), entries);
	return store + java_digest(store);
}

Result<Variables> write_trust_stores(World &world, const Caller &caller, const std::string &ca_pem)
{
	std::string usual = trusted_by(world, caller, ca_variables.front());
	if (usual.empty())
		usual = world.files->read(system_bundle).value_or("") + '\n';
	Variables variables, files;
	for (const char *variable : ca_variables) {
		const std::string own = trusted_by(world, caller, variable);
		const bool has_own_file = !own.empty() && own != usual;
		variables[variable] =
			text(sandbox::shared_directory, '/', has_own_file ? variable : "ca", ".pem");
		files[variables[variable]] = (has_own_file ? own : usual) + ca_pem;
	}
	const std::string java_store = sandbox::shared_directory + "/cacerts";
	files[java_store] = java_trust_store(usual_java_store(world, caller), usual + ca_pem);
	const auto java_options = world.variable(java_variable);
	variables[java_variable] = text(java_options.value_or(""), java_options ? " " : "",
					"-Djavax.net.ssl.trustStore=", java_store);
	for (const auto &[path, content] : files)
		NW_TRY(write_whole(*world.files, path, content, 0644));
	return variables;
}

// Not every distribution has that file.
void mount_trust_store(const Variables &variables)
{
	if (const auto bundle = variables.find(ca_variables.front()); bundle != variables.end())
		(void)cover_file(system_bundle, bundle->second);
}

} // namespace neuwerk::cli

// Provides tests with a directory of HTTPS certificates, a store for their CA, and openssl as a client.
#pragma once

#include "api/certificates/tls_material.h"
#include "base/temporary_directory.h"
#include "base/crypto/pki.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>

namespace neuwerk::api {

inline const crypto::SealingKey sealing{"local-v1", std::string(32, 'k')};

class Site {
public:
	Site()
	{
		options.directory = root_ / "http-tls";
		options.names = {"192.0.2.7", "192.0.2.7", " ", "fw.example.net", "FW.example.net"};
		options.now_s = std::time(nullptr);
	}
	Result<TlsMaterial> prepare()
	{
		return prepare_tls(options, *store, sealing);
	}
	Result<> renew()
	{
		return renew_tls(options, *store, sealing);
	}
	[[nodiscard]] std::string path(const std::string &name) const
	{
		return options.directory + "/" + name;
	}
	[[nodiscard]] std::string content(const std::string &name) const
	{
		std::ifstream file(path(name), std::ios::binary);
		return {std::istreambuf_iterator<char>(file), {}};
	}
	void write(const std::string &name, std::string_view content) const
	{
		std::filesystem::create_directories(options.directory);
		std::ofstream(path(name), std::ios::binary) << content;
	}
	[[nodiscard]] unsigned mode(const std::string &name) const
	{
		struct stat found;
		REQUIRE(stat(path(name).c_str(), &found) == 0);
		return found.st_mode & 07777;
	}
	[[nodiscard]] bool verifies(const std::string &more = "") const
	{
		const std::string command = "openssl verify -x509_strict -purpose sslserver -no-CApath "
					    "-no-CAstore -CAfile " +
					    path("ca.crt") + " " + more + " " + path("node.crt") +
					    " >/dev/null 2>&1";
		return std::system(command.c_str()) == 0;
	}
	// "X509v3 Subject Alternative Name: \n    IP Address:…, DNS:…"
	[[nodiscard]] std::string shown_names() const
	{
		const std::string command = "openssl x509 -noout -ext subjectAltName -in " +
					    path("node.crt") + " >" + path("names");
		REQUIRE(std::system(command.c_str()) == 0);
		return content("names");
	}
	// A leaf named like ours for 192.0.2.7, signed by the openssl program, as an operator's CA would.
	[[nodiscard]] std::string sign_elsewhere(const crypto::Issued &ca, const std::string &key,
						 int days) const
	{
		const std::string at = root_ / "elsewhere";
		std::filesystem::create_directories(at);
		std::ofstream(at + "/ca.crt") << ca.certificate_pem;
		std::ofstream(at + "/ca.key") << ca.key_pem;
		std::ofstream(at + "/key") << key;
		std::ofstream(at + "/names") << "subjectAltName=IP:192.0.2.7\n";
		const std::string command =
			"cd " + at +
			" && openssl req -new -key key -subj /CN=neuwerk 2>&1 | openssl x509 "
			"-req -CA ca.crt -CAkey ca.key -extfile names -days " +
			std::to_string(days) + " -out leaf >said 2>&1";
		REQUIRE(std::system(command.c_str()) == 0);
		std::ifstream leaf(at + "/leaf");
		return {std::istreambuf_iterator<char>(leaf), {}};
	}
	[[nodiscard]] bool has_stored_ca() const
	{
		return store->get(records::key::http_ca_certificate)->has_value();
	}

	state::TemporaryStore store;
	TlsOptions options;

private:
	const TemporaryDirectory root_;
};

inline crypto::Issued make_ca(const Site &site, const std::string &name)
{
	return crypto::create_ca(name, {site.options.now_s - 60, site.options.now_s + 3600}).value();
}

} // namespace neuwerk::api

// For tests: a data directory as the earlier implementation leaves it, and a Store that takes it over.
#pragma once

#include "base/temporary_directory.h"
#include "base/text.h"
#include "controller/migration/migration.h"
#include "store/state/temporary_store.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>

namespace neuwerk::migration {

namespace json = boost::json;

inline constexpr const char *deploy = "6f1c1a52-0d3e-4a59-9b0a-2f6f0d9c0a01";  // an account
inline constexpr const char *viewer = "6f1c1a52-0d3e-4a59-9b0a-2f6f0d9c0a02";  // another, disabled
inline constexpr const char *eternal = "0b6a3f50-58f4-4f6a-8a5e-6c8f8b1f0b01"; // a token
inline constexpr const char *revoked = "0b6a3f50-58f4-4f6a-8a5e-6c8f8b1f0b02";
inline constexpr const char *cluster_one = "c1a57e70-aaaa-4aaa-8aaa-000000000001"; // an integration
inline constexpr const char *corporate = "550c0000-bbbb-4bbb-8bbb-000000000001";   // an SSO provider

class OldNode {
public:
	OldNode()
	{
		write_identity();
		write("local-policy-store/policy.json",
		      R"({"policy":{"default_policy":"deny","source_groups":[]},"compat":{"id":)"
		      R"("00000000-0000-0000-0000-000000000000","created_at":"2025-01-02T03:04:05Z",)"
		      R"("mode":"enforce","active":true}})");
		const auto ca = crypto::create_ca("rcgen self signed cert", {0, 4'000'000'000});
		write("http-tls/ca.crt", ca->certificate_pem);
		write("http-tls/ca.key", crypto::key_der_of_pem(ca->key_pem).value());
		const auto intercept = crypto::create_ca("Neuwerk DPI Root CA", {0, 4'000'000'000});
		write("http-tls/intercept-ca.crt", intercept->certificate_pem);
		write("http-tls/intercept-ca.key", crypto::key_der_of_pem(intercept->key_pem).value());
		write_secrets();
		write("settings/performance-mode.json", R"({"enabled":false})");
		write("settings/threat-intel.json",
		      R"({"enabled":true,"alert_threshold":"low","baseline_feeds":{"urlhaus":{"enabled":false}},"remote_enrichment":{}})");
		write("settings/threat-intel-silences.json",
		      R"({"items":[{"id":"s1","kind":"exact","indicator_type":"ip","value":"198.51.100.7",)"
		      R"("reason":null,"created_at":1700000000,"created_by":null}]})");
	}

	void write(const std::string &name, std::string_view content) const
	{
		const std::filesystem::path path = directory_ / name;
		std::filesystem::create_directories(path.parent_path());
		std::ofstream(path, std::ios::binary) << content;
	}
	void remove(const std::string &name) const
	{
		std::filesystem::remove_all(directory_ / name);
	}
	[[nodiscard]] std::string path(std::string_view name) const
	{
		return directory_ / name;
	}
	[[nodiscard]] std::map<std::string, std::string> contents() const
	{
		std::map<std::string, std::string> all;
		for (const auto &entry : std::filesystem::recursive_directory_iterator(directory_.path()))
			if (entry.is_regular_file())
				all[entry.path()] = SystemFiles().read(entry.path()).value();
		return all;
	}
	[[nodiscard]] Source source() const
	{
		return {.state = directory_.path(),
			.tls = directory_ / "http-tls",
			.ca_certificate = directory_ / "http-tls/ca.crt"};
	}
	void write_token(const std::string &id, std::string_view more) const
	{
		write(text("service-accounts/tokens/", id, ".json"),
		      text(R"({"id":")", id, R"(","service_account_id":")", deploy,
			   R"(","name":null,"created_at":"2025-02-01T00:00:00Z","created_by":"admin","kid":"old",)"
			   R"("role":"admin",)",
			   more, "}"));
	}

	// The holder of `eternal` presents this.
	std::string jwt;

private:
	void write_identity()
	{
		const crypto::SigningKey key = crypto::generate_signing_key();
		write("http-tls/api-auth.json",
		      json::serialize(json::object{
			      {"active_kid", "old"},
			      {"keys",
			       json::array{json::object{{"kid", "old"},
							{"public_key", crypto::to_base64(key.public_key)},
							{"private_key", crypto::to_base64(key.private_pkcs8)},
							{"created_at", "2025-01-02T03:04:05.123456789Z"},
							{"status", "active"}}}}}));
		const std::string signed_part =
			crypto::to_base64url(R"({"alg":"EdDSA","kid":"old","typ":"JWT"})") + '.' +
			crypto::to_base64url(text(R"({"iss":"neuwerk-api","aud":"neuwerk-api","sub":")",
						  deploy, R"(","iat":1738368000,"jti":")", eternal,
						  R"(","sa_id":")", deploy, R"(","roles":["admin"]})"));
		jwt = text(signed_part, '.',
			   crypto::to_base64url(crypto::sign(key.private_pkcs8, signed_part).value()));
		write("service-accounts/index.json", text(R"({"accounts":[")", deploy, R"("]})"));
		write(text("service-accounts/accounts/", deploy, ".json"),
		      text(R"({"id":")", deploy,
			   R"(","name":"deploy","description":"CI","created_at":"2025-01-05T00:00:00Z",)"
			   R"("created_by":"admin","role":"admin","status":"active"})"));
		// Lost from the index by two writers at once, and from before there were roles.
		write(text("service-accounts/accounts/", viewer, ".json"),
		      text(R"({"id":")", viewer,
			   R"(","name":"viewer","description":null,"created_at":"2025-01-04T00:00:00Z",)"
			   R"("created_by":"admin","status":"disabled"})"));
		write(text("service-accounts/tokens/index/", deploy, ".json"),
		      text(R"({"tokens":[")", eternal, R"(",")", revoked, R"("]})"));
		write_token(eternal, R"("expires_at":null,"revoked_at":null,)"
				     R"("last_used_at":"2025-03-01T00:00:00Z","status":"active")");
		write_token(revoked, R"("expires_at":"2035-01-01T00:00:00Z",)"
				     R"("revoked_at":"2025-03-01T00:00:00Z","last_used_at":null,)"
				     R"("status":"revoked")");
	}

	// Sealed by another program: HKDF-SHA256 and ChaCha20-Poly1305 of Python's cryptography.
	void write_secrets() const
	{
		std::string key;
		for (char byte = 0; byte < 32; byte++)
			key += byte;
		write("integrations/secret.key", key);
		write("sso/secret.key", key);
		const auto envelope = [](std::string_view ciphertext) {
			std::string salt = "32";
			for (int byte = 33; byte < 64; byte++)
				salt += text(',', byte);
			return text(R"({"kid":"local-v1","salt":[)", salt,
				    R"(],"nonce":[0,1,2,3,4,5,6,7,8,9,10,11],"ciphertext":[)", ciphertext,
				    "]}");
		};
		write(text("integrations/integrations/", cluster_one, ".json"),
		      text(R"({"id":")", cluster_one,
			   R"(","created_at":"2025-01-06T00:00:00Z","name":"prod","kind":"kubernetes",)"
			   R"("api_server_url":"https://10.0.0.9:6443","ca_cert_pem":"PEM",)"
			   R"("service_account_token_envelope":)",
			   envelope("227,97,84,249,169,225,254,4,179,67,84,155,169,57,250,81,39,110,75,32,"
				    "130,94,"
				    "169,81,43,108,212"),
			   "}"));
		write(text("sso/providers/", corporate, ".json"),
		      text(R"({"id":")", corporate,
			   R"(","created_at":"2025-01-07T00:00:00Z","updated_at":"2025-01-08T00:00:00Z",)"
			   R"("name":"Corp","kind":"google","enabled":true,"display_order":1,"client_id":"c",)"
			   R"("scopes":[],"pkce_required":true,"subject_claim":"sub","default_role":"readonly",)"
			   R"("session_ttl_secs":3600,"client_secret_envelope":)",
			   envelope("251,42,72,249,174,235,246,19,184,26,72,51,216,61,38,109,82,234,225,142,"
				    "38,83,7,"
				    "105,15,31,238,195"),
			   "}"));
	}

	TemporaryDirectory directory_;
};

// A member that founds its cluster; its policy is a record with nothing but a document.
class NewNode {
public:
	explicit NewNode(const OldNode &old)
	{
		order.source = old.source();
		order.marker_path = directory_ / "cluster/migrations/local-seed-v1.json";
		order.node_id = "11111111-1111-4111-8111-111111111111";
		order.in_cluster = true;
		order.now_ms = 1'800'000'000'000;
		order.policy = {.accept = [](const api::PolicyWrite &write) -> Result<std::string> {
					if (write.document.find("dns_hostname") != std::string::npos)
						return fail(ErrorKind::invalid_argument,
							    "dns_hostname: not enforced");
					return std::string(write.document);
				},
				.standing = [this]() -> Result<api::PolicyRecord> {
					const auto record = store->get("policy/state");
					if (!record)
						return std::unexpected(record.error());
					api::PolicyRecord standing;
					if (!*record)
						return standing;
					standing.revision = (*record)->revision;
					standing.id = "00000000-0000-0000-0000-000000000000";
					standing.document = (*record)->value;
					standing.author = "alice";
					return standing;
				},
				.changes = [](const api::PolicyRecord &next)
					-> Result<std::vector<state::Operation>> {
					return std::vector{state::put("policy/state", next.document)};
				}};
	}

	Result<Report> take_over()
	{
		return migration::take_over(order, files(), *store, sealing);
	}
	Report must_take_over()
	{
		auto report = take_over();
		REQUIRE_MESSAGE(report, (report ? "" : report.error().what));
		return *report;
	}
	std::string refusal()
	{
		const auto report = take_over();
		return report ? "" : report.error().what;
	}
	void put(const std::string &key, std::string value)
	{
		REQUIRE(store->write({{state::put(key, std::move(value))}, "test"}));
	}
	[[nodiscard]] std::string get(const std::string &key) const
	{
		const auto record = store->get(key);
		REQUIRE(record);
		return *record ? (*record)->value : "";
	}
	[[nodiscard]] bool has_marker() const
	{
		return std::filesystem::exists(order.marker_path);
	}

	state::TemporaryStore store;
	crypto::SealingKey sealing{"local-v1", std::string(32, 'n')};
	Order order;
	Files *broken_files = nullptr;

private:
	Files &files()
	{
		return broken_files ? *broken_files : system_files_;
	}
	TemporaryDirectory directory_;
	SystemFiles system_files_;
};

} // namespace neuwerk::migration

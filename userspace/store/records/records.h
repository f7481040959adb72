// Lists every kind of record that the members of a cluster replicate.
//
// A new kind needs a key and a row here. Support archives, take-overs, migrations and
// docs/internals/records.md use this table. A record that it does not list is never shown.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace neuwerk::records {

// The keys in the Store. A key that ends with a slash is a prefix, with one record for each name.
namespace key {

inline constexpr std::string_view policy = "policy/"; // prefix of all policy records
inline constexpr std::string_view policy_version = "policy/version";
inline constexpr std::string_view policy_state = "policy/state";
inline constexpr std::string_view policy_confirmation = "policy/confirm";
inline constexpr std::string_view policy_history = "policy/history/";    // + revision, 20 digits
inline constexpr std::string_view policy_documents = "policy/document/"; // ditto
inline constexpr std::string_view policy_yaml = "policy/yaml/";          // ditto
inline constexpr std::string_view policy_edits = "policy/edit/"; // + revision of a document, "/", revision

inline constexpr std::string_view authentication = "auth/"; // prefix of all authentication records
inline constexpr std::string_view signing_keys = "auth/api_keys";
inline constexpr std::string_view service_accounts = "auth/service-accounts/"; // their common prefix
inline constexpr std::string_view accounts = "auth/service-accounts/item/";    // + UUID
inline constexpr std::string_view tokens = "auth/service-accounts/tokens/item/";
inline constexpr std::string_view token_uses = "auth/service-accounts/tokens/used/";
inline constexpr std::string_view revocations = "auth/revoked/"; // + "token/" and a jti, "user/" and a sub
inline constexpr std::string_view sso_providers = "auth/sso/providers/item/";
inline constexpr std::string_view first_login = "auth/first_login"; // Unix time in milliseconds

inline constexpr std::string_view sessions = "logins/session/";     // + jti
inline constexpr std::string_view user_names = "logins/name/";      // + sub
inline constexpr std::string_view client_labels = "clients/label/"; // + address

inline constexpr std::string_view integrations = "integrations/item/";
inline constexpr std::string_view integration_names = "integrations/name/"; // + name: the UUID

inline constexpr std::string_view feed_definitions = "feeds/item/"; // + name
inline constexpr std::string_view feed_statuses = "feeds/status/";  // ditto
inline constexpr std::string_view feed_heads = "feeds/head/";       // ditto
inline constexpr std::string_view held_feed_heads = "feeds/held/";  // ditto
inline constexpr std::string_view feed_parts = "feeds/part/";       // + name, "/", bucket, ".", slot

inline constexpr std::string_view secrets = "secrets/"; // + name

inline constexpr std::string_view performance_mode = "settings/performance_mode/enabled";
inline constexpr std::string_view settings = "settings/"; // prefix of all settings
inline constexpr std::string_view log_level = "settings/log_level";
inline constexpr std::string_view node_settings = "settings/node/"; // + name: see node_settings.h
inline constexpr std::string_view threat_intel = "settings/threat_intel/config";
inline constexpr std::string_view threat_silences = "settings/threat_intel/silences";
inline constexpr std::string_view intercept_ca = "settings/tls_intercept/"; // prefix of the next six
inline constexpr std::string_view intercept_ca_certificate = "settings/tls_intercept/ca_cert_pem";
inline constexpr std::string_view intercept_ca_key = "settings/tls_intercept/ca_key_envelope";
inline constexpr std::string_view next_intercept_ca = "settings/tls_intercept/next_cert_pem";
inline constexpr std::string_view next_intercept_key = "settings/tls_intercept/next_key_envelope";
inline constexpr std::string_view previous_intercept_ca = "settings/tls_intercept/previous_cert_pem";
inline constexpr std::string_view previous_intercept_key = "settings/tls_intercept/previous_key_envelope";

inline constexpr std::string_view http_ca_certificate = "http/ca/cert";
inline constexpr std::string_view http_ca_key = "http/ca/envelope";
inline constexpr std::string_view http_ca_chain = "http/ca/chain";

inline constexpr std::string_view cluster_id = "cluster/id";
inline constexpr std::string_view epoch = "cluster/epoch"; // absent: 1
inline constexpr std::string_view feature_level = "cluster/feature_level";
inline constexpr std::string_view nodes = "cluster/nodes/";               // + node UUID
inline constexpr std::string_view retired = "cluster/retired/";           // + raft id, decimal
inline constexpr std::string_view revoked = "cluster/crl/";               // + serial, hex
inline constexpr std::string_view node_root_keys = "cluster/crk/";        // + node UUID
inline constexpr std::string_view token_root_keys = "cluster/crk_kid/";   // + kid
inline constexpr std::string_view join_nonces = "cluster/join_nonces/";   // + nonce, hex
inline constexpr std::string_view bootstrap_uses = "cluster/token_uses/"; // + kid
inline constexpr std::string_view member_reports = "cluster/reports/";    // + node UUID
inline constexpr std::string_view blocks = "cluster/blocks/";             // + network
inline constexpr std::string_view former_root_keys = "cluster/former_root_keys";
inline constexpr std::string_view plan = "cluster/plan";
inline constexpr std::string_view margin = "cluster/margin";

inline constexpr std::string_view ca_certificate = "ca/cert";
inline constexpr std::string_view ca_key = "ca/key";
inline constexpr std::string_view ca_next_key = "ca/next_key"; // of a CA that does not sign yet
inline constexpr std::string_view ca_rotation = "ca/rotation";
inline constexpr std::string_view ca_reports = "ca/reports/";    // + node UUID
inline constexpr std::string_view ca_envelopes = "ca/envelope/"; // from the earlier Rust implementation

inline constexpr std::string_view distribution = "distribution/"; // prefix of the records about data planes
inline constexpr std::string_view bundle_key = "distribution/key/envelope";
inline constexpr std::string_view bundle_public_key = "distribution/key/public";
inline constexpr std::string_view bundle_key_changes = "distribution/key/changes";
inline constexpr std::string_view rollout_stage = "distribution/rollout";
inline constexpr std::string_view rollback_mark = "distribution/rollback";
inline constexpr std::string_view drained_nodes = "distribution/drained/"; // + node id
inline constexpr std::string_view revoked_nodes = "distribution/revoked/"; // ditto: its certificate's serial
inline constexpr std::string_view known_nodes = "fleet/nodes/";            // + node id
inline constexpr std::string_view forgotten_nodes = "fleet/forgotten/";    // ditto
inline constexpr std::string_view readmitted_nodes = "fleet/readmitted/";  // ditto

inline constexpr std::string_view leaderless_joined = "leaderless/joined";
inline constexpr std::string_view leaderless_versions = "leaderless/version/"; // + id
inline constexpr std::string_view leaderless_contents = "leaderless/content/"; // + id, "/", a record's key
inline constexpr std::string_view leaderless_members = "leaderless/member/";   // + id in the fabric
inline constexpr std::string_view forgotten_members = "leaderless/forgotten/"; // + id in the fabric
inline constexpr std::string_view acknowledged_conflicts = "leaderless/acknowledged/"; // + id

inline constexpr std::string_view migration = "migration/local-seed-v1";
inline constexpr std::string_view answers = "requests/"; // + digest of caller and Idempotency-Key

} // namespace key

enum class Form {
	json,   // replaced completely by each write
	edited, // JSON, too: members that only a newer release knows stay when an older one edits it
	text,
	number, // decimal
	pem,
	binary,
	sealed,   // under the cluster root key or the node's own
	envelope, // ditto, and names the bootstrap token that opens it
};

enum class Maker {
	person,   // requested by a user; counted when two stores compete
	neuwerkd, // written automatically, or as a side effect of a request
};

struct Kind {
	std::string_view key;
	std::string_view what; // the display name of one record
	Form form;
	Maker maker;
	bool is_shown;    // included in a support archive, except for secret JSON fields
	bool is_migrated; // a migration deletes those that the earlier Rust implementation does not have
	std::string_view follower; // reacts to a change on every node; empty: read on demand
};

inline constexpr std::string_view policy_controller = "policy controller";
inline constexpr std::string_view identity = "identity";
inline constexpr std::string_view directory = "directory of the members";
inline constexpr std::string_view settings_follower = "settings follower";
inline constexpr std::string_view publisher = "publisher of bundles";
inline constexpr std::string_view gossip = "gossip";
inline constexpr std::string_view interception = "interception CA";
inline constexpr std::string_view feed_loader = "feed loader";
inline constexpr std::string_view watchers = "Kubernetes watchers";

// clang-format off
inline constexpr std::array kinds = {
	//   key                            what                                     form            maker            shown  migrated follower
	Kind{key::policy_version,           "policy revision",                       Form::number,   Maker::person,   true,  false, policy_controller},
	Kind{key::policy_state,             "policy record without its document",    Form::json,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::policy_confirmation,      "pending policy confirmation",           Form::json,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::policy_history,           "policy record of a former revision",    Form::json,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::policy_documents,         "policy document of a revision",         Form::json,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::policy_yaml,              "YAML of a revision as it was written",  Form::text,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::policy_edits,             "single-rule edit of a policy document", Form::json,     Maker::neuwerkd, true,  false, policy_controller},
	Kind{key::signing_keys,             "set of signing keys",                   Form::edited,   Maker::person,   false, false, identity},
	Kind{key::accounts,                 "account",                               Form::edited,   Maker::person,   true,  true,  identity},
	Kind{key::tokens,                   "token",                                 Form::edited,   Maker::person,   true,  true,  identity},
	Kind{key::token_uses,               "last use of a token",                   Form::number,   Maker::neuwerkd, true,  true,  ""},
	Kind{key::revocations,              "revocation by an event",                Form::json,     Maker::person,   true,  false, gossip},
	Kind{key::secrets,                  "secret for config.yaml or injection",   Form::envelope, Maker::person,   false, false, ""},
	Kind{key::sso_providers,            "single sign-on provider",               Form::edited,   Maker::person,   true,  true,  ""},
	Kind{key::first_login,              "time of the first console login",       Form::number,   Maker::neuwerkd, true,  false, ""},
	Kind{key::sessions,                 "console session",                       Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::user_names,               "name of a single sign-on user",         Form::text,     Maker::neuwerkd, false, false, ""},
	Kind{key::client_labels,            "label of a client",                     Form::text,     Maker::person,   false, false, ""},
	Kind{key::integrations,             "integration",                           Form::edited,   Maker::person,   true,  true,  watchers},
	Kind{key::integration_names,        "name of an integration",                Form::text,     Maker::neuwerkd, true,  true,  ""},
	Kind{key::feed_definitions,         "feed",                                  Form::json,     Maker::person,   true,  false, ""},
	Kind{key::feed_statuses,            "last download of a feed",               Form::json,     Maker::neuwerkd, true,  false, ""},
	Kind{key::feed_heads,               "enforced version of a feed",            Form::json,     Maker::neuwerkd, false, false, feed_loader},
	Kind{key::held_feed_heads,          "version of a feed that awaits approval", Form::json,    Maker::neuwerkd, false, false, ""},
	Kind{key::feed_parts,               "part of the entries of a feed",         Form::text,     Maker::neuwerkd, false, false, feed_loader},
	Kind{key::performance_mode,         "setting",                               Form::number,   Maker::person,   true,  true,  ""},
	Kind{key::log_level,                "setting",                               Form::edited,   Maker::person,   true,  false, settings_follower},
	Kind{key::node_settings,            "setting",                               Form::edited,   Maker::person,   true,  false, settings_follower},
	Kind{key::threat_intel,             "setting",                               Form::edited,   Maker::person,   true,  true,  ""},
	Kind{key::threat_silences,          "setting",                               Form::json,     Maker::person,   true,  true,  ""},
	Kind{key::intercept_ca_certificate, "setting",                               Form::pem,      Maker::person,   true,  true,  interception},
	Kind{key::intercept_ca_key,         "setting",                               Form::envelope, Maker::person,   false, true,  interception},
	Kind{key::next_intercept_ca,        "setting",                               Form::pem,      Maker::person,   true,  true,  ""},
	Kind{key::next_intercept_key,       "setting",                               Form::envelope, Maker::person,   false, true,  ""},
	Kind{key::previous_intercept_ca,    "setting",                               Form::pem,      Maker::person,   true,  true,  ""},
	Kind{key::previous_intercept_key,   "setting",                               Form::envelope, Maker::person,   false, true,  ""},
	Kind{key::http_ca_certificate,      "CA of the HTTPS certificates",          Form::pem,      Maker::neuwerkd, true,  false, ""},
	Kind{key::http_ca_key,              "private key of the HTTPS CA",           Form::envelope, Maker::neuwerkd, false, false, ""},
	Kind{key::http_ca_chain,            "cross-certificates of the HTTPS CA",    Form::pem,      Maker::neuwerkd, true,  false, ""},
	Kind{key::cluster_id,               "id of the cluster",                     Form::text,     Maker::neuwerkd, false, false, ""},
	Kind{key::epoch,                    "cluster epoch, raised by a restore",    Form::number,   Maker::neuwerkd, false, false, ""},
	Kind{key::feature_level,            "feature level of the oldest member",    Form::number,   Maker::neuwerkd, false, false, ""},
	Kind{key::nodes,                    "node",                                  Form::edited,   Maker::neuwerkd, false, false, directory},
	Kind{key::retired,                  "retired Raft id",                       Form::text,     Maker::neuwerkd, false, false, ""},
	Kind{key::revoked,                  "revoked node certificate",              Form::json,     Maker::neuwerkd, false, false, directory},
	Kind{key::node_root_keys,           "root key, sealed to a node",            Form::sealed,   Maker::neuwerkd, false, false, ""},
	Kind{key::token_root_keys,          "root key, sealed to a bootstrap token", Form::sealed,   Maker::neuwerkd, false, false, ""},
	Kind{key::former_root_keys,         "root keys that were replaced",          Form::envelope, Maker::neuwerkd, false, false, ""},
	Kind{key::join_nonces,              "nonce of a join request",               Form::text,     Maker::neuwerkd, false, false, ""},
	Kind{key::bootstrap_uses,           "count of joins by a bootstrap token",   Form::number,   Maker::neuwerkd, false, false, ""},
	Kind{key::plan,                     "membership change in progress",         Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::member_reports,           "name, drain and settings of a member",  Form::json,     Maker::neuwerkd, true,  false, ""},
	Kind{key::blocks,                   "temporary block",                       Form::json,     Maker::neuwerkd, true,  false, gossip},
	Kind{key::margin,                   "failure tolerance",                     Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::ca_certificate,           "cluster CA",                            Form::pem,      Maker::neuwerkd, false, false, ""},
	Kind{key::ca_key,                   "private key of the cluster CA",         Form::sealed,   Maker::neuwerkd, false, false, ""},
	Kind{key::ca_next_key,              "key of the next cluster CA",            Form::sealed,   Maker::neuwerkd, false, false, ""},
	Kind{key::ca_rotation,              "CA rotation request",                   Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::ca_reports,               "which CAs a node has in use",           Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::ca_envelopes,             "CA of the earlier Rust implementation", Form::envelope, Maker::neuwerkd, false, false, ""},
	Kind{key::bundle_key,               "key that signs bundles",                Form::envelope, Maker::neuwerkd, false, false, publisher},
	Kind{key::bundle_public_key,        "public key that verifies bundles",      Form::text,     Maker::neuwerkd, true,  false, publisher},
	Kind{key::bundle_key_changes,       "changes of the key that signs bundles", Form::binary,   Maker::neuwerkd, false, false, publisher},
	Kind{key::rollout_stage,            "stage of a roll-out",                   Form::json,     Maker::neuwerkd, true,  false, publisher},
	Kind{key::rollback_mark,            "rollback marker for data planes",       Form::json,     Maker::neuwerkd, true,  false, publisher},
	Kind{key::drained_nodes,            "draining data plane",                   Form::text,     Maker::neuwerkd, true,  false, publisher},
	Kind{key::revoked_nodes,            "revoked data plane",                    Form::text,     Maker::neuwerkd, true,  false, publisher},
	Kind{key::known_nodes,              "last known state of a data plane",      Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::forgotten_nodes,          "recently forgotten data plane",         Form::text,     Maker::neuwerkd, true,  false, ""},
	Kind{key::readmitted_nodes,         "data plane whose revocation was undone", Form::text,    Maker::neuwerkd, true,  false, ""},
	Kind{key::leaderless_joined,        "marker of a leaderless member",         Form::text,     Maker::neuwerkd, true,  false, ""},
	Kind{key::leaderless_versions,      "version of a leaderless record",        Form::binary,   Maker::neuwerkd, false, false, ""},
	Kind{key::leaderless_contents,      "content of such a version",             Form::binary,   Maker::neuwerkd, false, false, ""},
	Kind{key::leaderless_members,       "member of a leaderless cluster",        Form::json,     Maker::neuwerkd, true,  false, ""},
	Kind{key::forgotten_members,        "name of a former member",               Form::text,     Maker::neuwerkd, true,  false, ""},
	Kind{key::acknowledged_conflicts,   "acknowledgement of a policy conflict",  Form::text,     Maker::neuwerkd, true,  false, ""},
	Kind{key::migration,                "migration marker",                      Form::json,     Maker::neuwerkd, false, false, ""},
	Kind{key::answers,                  "saved reply to an idempotent request",  Form::sealed,   Maker::neuwerkd, false, false, ""},
};
// clang-format on

// Returns null for a key that this release never writes.
[[nodiscard]] constexpr const Kind *kind_of(std::string_view key)
{
	for (const Kind &kind : kinds)
		if (kind.key.ends_with('/') ? key.starts_with(kind.key) : key == kind.key)
			return &kind;
	return nullptr;
}

// Returns `after` plus the fields that only `before` has. A writer emits all fields that it knows, so those
// come from another release. If either is not a JSON object, `after` is returned unchanged.
[[nodiscard]] std::string with_unknown(std::string_view before, std::string after);

// The rows of docs/internals/records.md.
[[nodiscard]] std::string as_markdown();

} // namespace neuwerk::records

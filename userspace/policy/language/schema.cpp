// Generates JSON Schema from the language table. tests/api/test_contract.py checks that the server accepts
// and rejects the same documents. Constraints between several keys appear only in descriptions.
#include "policy/language/language.h"

#include "base/text.h"

#include <algorithm>
#include <string_view>

namespace neuwerk::policy {

namespace {

struct ValueSchema {
	Value value;
	std::string_view words; // in the manual
	std::string_view name;  // of a schema of its own; empty: it is written where it is needed
	std::string_view json;
};

// Case-insensitive values are patterns, because an enum cannot express them.
// clang-format off
constexpr ValueSchema value_schemas[] = {
	{Value::action, "`allow`, `deny` or `reject`", "PolicyAction", R"({"type": "string", "pattern": "^([Aa][Ll][Ll][Oo][Ww]|[Dd][Ee][Nn][Yy]|[Rr][Ee][Jj][Ee][Cc][Tt])$", "description": "allow, deny or reject, in any case", "examples": ["allow", "deny", "reject"]})"},
	{Value::uninspectable, "`allow`, `deny` or `probe`", "", R"({"type": "string", "enum": ["allow", "deny", "probe"]})"},
	{Value::mode, "`enforce` or `audit`", "", R"({"type": "string", "enum": ["audit", "enforce"]})"},
	{Value::tls_mode, "`metadata` or `intercept`", "", R"({"type": "string", "enum": ["metadata", "intercept"]})"},
	{Value::binding, "`strict` or `loose`", "", R"({"type": "string", "enum": ["strict", "loose"]})"},
	{Value::version, "`2`", "", R"({"type": "integer", "minimum": 2, "maximum": 2})"},
	{Value::dns_order, "`packet` or `first_group`", "", R"({"type": "string", "enum": ["packet", "first_group"]})"},
	{Value::hosts, "list of names", "", R"({"type": "array", "minItems": 1, "items": {"type": "string", "pattern": "\\S", "examples": ["api.example.com", "*.example.com"]}})"},
	{Value::host_or_address, "address, hostname or URL", "", R"({"type": "string", "anyOf": [{"type": "string", "format": "ipv4"}, {"type": "string", "format": "ipv6"}, {"type": "string", "format": "idn-hostname"}, {"type": "string", "pattern": "^[Hh][Tt][Tt][Pp][Ss]?://"}]})"},
	{Value::priority, "0 to 4294967295", "", R"({"type": "integer", "minimum": 0, "maximum": 4294967295})"},
	{Value::label, "text", "", R"({"type": "string", "pattern": "\\S"})"},
	{Value::words, "text", "", R"({"type": "string"})"},
	{Value::address, "address", "", R"({"type": "string", "anyOf": [{"type": "string", "format": "ipv4"}, {"type": "string", "format": "ipv6"}]})"},
	{Value::addresses, "list of addresses", "PolicyAddresses", R"({"type": "array", "items": {"type": "string", "anyOf": [{"type": "string", "format": "ipv4"}, {"type": "string", "format": "ipv6"}]}})"},
	{Value::prefixes, "list of networks or addresses", "PolicyPrefixes", R"({"type": "array", "items": {"type": "string", "pattern": "^\\s*[0-9A-Fa-f]{0,4}(:[0-9A-Fa-f]{0,4}){2,7}((\\.\\d{1,3}){3})?(/0*(12[0-8]|1[01]\\d|\\d?\\d))?\\s*$|^\\s*((25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)\\.){3}(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)(/0*(3[0-2]|[12]?\\d))?\\s*$", "examples": ["10.0.0.0/8", "192.0.2.1", "2001:db8::/32"]}, "description": "networks of IPv4 or IPv6"})"},
	{Value::protocol, "`any`, `tcp`, `udp`, `icmp`, `icmpv6`, `esp`, `gre`, 0 to 255, or a list", "", R"({"type": ["string", "integer", "array"], "minItems": 1, "items": {"type": ["string", "integer"], "minimum": 0, "maximum": 255, "pattern": "^([Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ii][Cc][Mm][Pp]([Vv]6)?|[Ee][Ss][Pp]|[Gg][Rr][Ee]|0*(25[0-5]|2[0-4]\\d|1?\\d?\\d))$", "examples": ["tcp", 6]}, "minimum": 0, "maximum": 255, "pattern": "^([Aa][Nn][Yy]|[Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ii][Cc][Mm][Pp]([Vv]6)?|[Ee][Ss][Pp]|[Gg][Rr][Ee]|0*(25[0-5]|2[0-4]\\d|1?\\d?\\d))$", "examples": ["tcp", 6]})"},
	{Value::one_protocol, "`tcp`, `udp`, `icmp`, `icmpv6`, `esp`, `gre` or 0 to 255", "", R"({"type": ["string", "integer"], "minimum": 0, "maximum": 255, "pattern": "^\\s*([Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ii][Cc][Mm][Pp]([Vv]6)?|[Ee][Ss][Pp]|[Gg][Rr][Ee]|0*(25[0-5]|2[0-4]\\d|1?\\d?\\d))\\s*$", "examples": ["tcp", 6]})"},
	{Value::ports, "list of ports or ranges", "PolicyPorts", R"({"type": "array", "items": {"type": ["integer", "string"], "minimum": 0, "maximum": 65535, "pattern": "^\\s*\\d+\\s*(-\\s*\\d+\\s*)?$", "examples": [443, "443", "8000-8999"]}})"},
	{Value::one_port, "port", "", R"({"type": ["integer", "string"], "minimum": 0, "maximum": 65535, "pattern": "^\\s*\\d+\\s*$"})"},
	{Value::octets, "list of 0 to 255", "PolicyOctets", R"({"type": "array", "items": {"type": "integer", "minimum": 0, "maximum": 255}})"},
	{Value::one_octet, "0 to 255", "", R"({"type": ["integer", "string"], "minimum": 0, "maximum": 255, "pattern": "^\\s*0*(25[0-5]|2[0-4]\\d|1?\\d?\\d)\\s*$"})"},
	{Value::regex, "regular expression", "", R"({"type": "string", "pattern": "\\S", "format": "regex"})"},
	{Value::tls_name, "regular expression, list of names, or an object", "PolicyTlsName", R"({"description": "a regular expression, a list of names, or both in an object", "anyOf": [{"type": "string", "pattern": "\\S", "format": "regex"}, {"type": "array", "minItems": 1, "items": {"type": "string"}}, {"$ref": "#/components/schemas/PolicyNameMatch"}]})"},
	{Value::names, "list of text", "PolicyNames", R"({"type": "array", "items": {"type": "string", "pattern": "\\S"}})"},
	{Value::texts, "list of text", "PolicyTexts", R"({"type": "array", "items": {"type": "string"}})"},
	{Value::labels, "object", "PolicyLabels", R"({"type": "object", "additionalProperties": {"type": "string", "pattern": "\\S"}})"},
	{Value::values, "object: lists of text", "PolicyValues", R"({"type": "object", "additionalProperties": {"type": "array", "minItems": 1, "items": {"type": "string"}}})"},
	{Value::regexes, "object: regular expressions", "PolicyRegexes", R"({"type": "object", "additionalProperties": {"type": "string", "pattern": "\\S", "format": "regex"}})"},
	{Value::fingerprints, "list of 64 hex digits", "", R"({"type": "array", "items": {"type": "string", "pattern": "^[:\\s]*([0-9A-Fa-f][:\\s]*){64}$"}})"},
	{Value::certificates, "list of certificates", "", R"({"type": "array", "items": {"type": "string", "pattern": "-----BEGIN CERTIFICATE-----"}})"},
	{Value::rule_name, "`rule` or `group/rule`", "", R"({"type": "string"})"},
	{Value::set_id, "name", "", R"({"type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"})"},
	{Value::set_ids, "list of names", "PolicySetIds", R"({"type": "array", "minItems": 1, "items": {"type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"}})"},
	{Value::set_entries, "list of values or objects", "", R"({"type": "array", "items": {"anyOf": [{"type": "string", "pattern": "\\S", "examples": ["192.0.2.0/24", "api.example.com"]}, {"type": "integer", "minimum": 0, "maximum": 65535}, {"$ref": "#/components/schemas/PolicySetEntry"}]}})"},
	{Value::set_value, "address, network, range, hostname or port", "", R"({"type": ["string", "integer"], "minimum": 0, "maximum": 65535, "pattern": "\\S", "examples": ["192.0.2.0/24", 443]})"},
	{Value::time, "date or time", "", R"({"type": "string", "pattern": "^\\d{4}-\\d\\d-\\d\\d([Tt].+)?$", "examples": ["2030-01-31", "2030-01-31T18:00:00+01:00"]})"},
	{Value::threat_action, "`alert` or `deny`", "", R"({"type": "string", "enum": ["alert", "deny"]})"},
	{Value::inbound_action, "`allow` or `deny`", "", R"({"type": "string", "enum": ["allow", "deny"]})"},
	{Value::flag, "`true` or `false`", "", R"({"type": "boolean"})"},
	{Value::inbound_sources, "list of networks, addresses or `any`", "", R"({"type": "array", "items": {"type": "string", "pattern": "^\\s*([Aa][Nn][Yy]|[0-9A-Fa-f.:]+(/\\d+)?)\\s*$", "examples": ["any", "192.0.2.0/24"]}})"},
	{Value::inbound_protocol, "`tcp`, `udp`, `icmp`, `icmpv6`, or a list", "", R"({"type": ["string", "integer", "array"], "minItems": 1, "items": {"type": ["string", "integer"], "minimum": 1, "maximum": 58, "pattern": "^([Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ii][Cc][Mm][Pp]([Vv]6)?|0*(1|6|17|58))$", "examples": ["tcp", "udp"]}, "minimum": 1, "maximum": 58, "pattern": "^([Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ii][Cc][Mm][Pp]([Vv]6)?|0*(1|6|17|58))$", "examples": ["tcp", "udp"]})"},
	{Value::secret_name, "name", "", R"({"type": "string", "pattern": "^[A-Za-z0-9_-]{1,48}$"})"},
	{Value::placeholder, "text", "", R"({"type": "string", "pattern": "^[A-Za-z0-9._-]{8,256}$", "examples": ["placeholder-of-a-token"]})"},
	{Value::header_names, "list of names", "", R"({"type": "array", "minItems": 1, "maxItems": 32, "items": {"type": "string", "pattern": "^[A-Za-z0-9._-]+$", "examples": ["authorization"]}})"},
	{Value::group_ids, "list of names", "", R"({"type": "array", "minItems": 1, "items": {"type": "string", "pattern": "\\S"}})"},
	{Value::target, "IPv4 address with an optional `:port`", "", R"({"type": "string", "pattern": "^\\s*\\d{1,3}(\\.\\d{1,3}){3}(:\\d+)?\\s*$", "examples": ["10.0.0.5", "10.0.0.5:8080"]})"},
	{Value::nothing, "", "", R"({"type": "null", "deprecated": true})"},
};
// clang-format on

std::string reference(std::string_view name)
{
	return text(R"({"$ref": "#/components/schemas/)", name, R"("})");
}

// The legacy routes have their own group schema, in which the mode is optional.
std::string schema_name(Kind kind, bool is_named)
{
	const auto found = std::ranges::find(object_kinds(), kind, &ObjectKind::kind);
	const bool has_two = kind == Kind::document || kind == Kind::group;
	return text(is_named && has_two ? "Named" : "", found->schema);
}

// Converts Markdown to plain text by removing link targets and backticks.
std::string plain(std::string_view markdown)
{
	std::string out;
	for (std::size_t at = 0; at < markdown.size(); at++) {
		if (markdown.substr(at).starts_with("]("))
			at = markdown.find(')', at);
		else if (markdown[at] != '`' && markdown[at] != '[')
			out += markdown[at];
	}
	return out;
}

// Null is equivalent to an absent key, except that it is invalid for a list.
std::string schema_of(const Key &key, bool is_named)
{
	if (key.value == Value::objects)
		return text(R"({"type": "array", "items": )", reference(schema_name(key.inside, is_named)),
			    key.inside == Kind::test ? text(R"(, "maxItems": )", test_limit_count) : "", '}');
	std::string schema;
	if (key.value == Value::object) {
		schema = reference(schema_name(key.inside, is_named));
	} else {
		const auto found = std::ranges::find(value_schemas, key.value, &ValueSchema::value);
		schema = found->name.empty() ? std::string(found->json) : reference(found->name);
		if (key.value == Value::nothing || found->json.starts_with(R"({"type": "array")"))
			return schema;
	}
	const bool is_optional = !key.is_required || (is_named && key.value == Value::mode);
	return is_optional ? text(R"({"anyOf": [)", schema, R"(, {"type": "null"}]})") : schema;
}

std::string schema_of(const ObjectKind &object, bool is_named)
{
	std::string properties, required;
	for (const Key &key : keys_of(object.kind)) {
		std::string schema = schema_of(key, is_named);
		schema.back() = ','; // the closing brace follows the description
		properties += text(properties.empty() ? "" : ",\n", '"', key.name, R"(": )", schema,
				   R"( "description": ")", plain(key.meaning), R"("})");
		if (key.is_required && !(is_named && key.value == Value::mode))
			required += text(required.empty() ? "" : ", ", '"', key.name, '"');
	}
	return text(R"({"type": "object", "additionalProperties": false, )",
		    object.may_be_empty ? "" : R"("minProperties": 1, )",
		    object.description.empty() ? ""
					       : text(R"("description": ")", object.description, R"(", )"),
		    "\"properties\": {\n", properties, "\n}",
		    required.empty() ? "" : text(R"(, "required": [)", required, ']'), '}');
}

} // namespace

std::vector<NamedSchema> schemas()
{
	std::vector<NamedSchema> out;
	for (const ObjectKind &object : object_kinds())
		for (const bool is_named : {false, true})
			if (std::string name = schema_name(object.kind, is_named);
			    !is_named || name != object.schema)
				out.push_back({std::move(name), schema_of(object, is_named)});
	for (const ValueSchema &value : value_schemas)
		if (!value.name.empty())
			out.push_back({std::string(value.name), std::string(value.json)});
	return out;
}

} // namespace neuwerk::policy

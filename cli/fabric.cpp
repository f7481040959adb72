// Implements `neuwerkctl fabric` and `genkey`, which manage the members, keys and events of fabrics.
#include "nouns.h"

#include "base/printable.h"
#include "base/text.h"

#include <unistd.h>

#include <array>

namespace neuwerk::cli {

namespace {

constexpr const char *fabrics_path = "/api/v1/fabrics";

Result<> generate_key(const Session &session)
{
	std::array<unsigned char, 32> key{};
	if (getentropy(key.data(), key.size()) != 0)
		return std::unexpected(system_error("genkey", "getentropy", errno));
	constexpr std::string_view digits = "0123456789abcdef";
	std::string written;
	for (const unsigned char byte : key)
		written += text(digits[byte >> 4], digits[byte & 15]);
	session.print(session.is_table()
			      ? written + '\n'
			      : structured(Json::object({{"key", written}}), session.style.format));
	return {};
}

Result<std::string> chosen_fabric(const Session &session)
{
	if (session.words.has("--fabric"))
		return session.words.get("--fabric");
	const auto answer = NW_TRY(session.client().get(fabrics_path));
	const Json::Array &fabrics = answer.json["fabrics"].items();
	if (fabrics.size() != 1)
		return fail(ErrorKind::invalid_argument,
			    text("this node is in ", fabrics.size(), " fabrics: name one with --fabric"));
	return fabrics.front()["name"].text();
}

void tell_warnings(const Session &session, const Json &answer)
{
	for (const Json &warning : answer["warnings"].items())
		session.warn(warning.text());
}

std::string revoked_lines(const Json &event)
{
	std::string lines;
	for (const Json &token : event["revoked_tokens"].items())
		lines += text("\nalso revoked: token ", token["id"].text(), " (",
			      printable(token["name"].text()), ") of the service account ",
			      token["service_account_id"].text());
	return lines;
}

std::string scope_of(const Json &event)
{
	if (!event["fabrics"].items().empty() && !event["reached_peer"].is_null() &&
	    !event["reached_peer"].truth())
		return " on this node";
	if (!event["fabrics"].items().empty())
		return " in fabric " + event["fabrics"].text();
	return event["scope"].text() == "cluster" ? " in the cluster" : " on this node";
}

Result<> change_ring(Session &session, const std::string &verb)
{
	const auto key = verb == "add" ? read_secret(session) : session.words.get("ID");
	const auto fabric = NW_TRY(key.and_then([&](const std::string &) { return chosen_fabric(session); }));
	return session.client()
		.send_json("POST", text(fabrics_path, '/', percent_encoded(fabric), "/keys/", verb),
			   Json::object({{"key", *key}}))
		.transform([&](const Answer &answer) {
			tell_warnings(session, answer.json);
			session.done(text("key ", answer.json["key_id"].text(),
					  verb == "add"   ? " is added"
					  : verb == "use" ? " is the primary"
							  : " is removed",
					  " on ", answer.json["members"].text(), " members"),
				     answer.json);
		});
}

Handler ring_command(const std::string &verb)
{
	return {.words = "fabric key " + verb,
		.run = [verb](Session &session) { return change_ring(session, verb); }};
}

Result<> follow_events(Session &session)
{
	return session.follow("/api/v1/events/stream", [&](const StreamEvent &event) {
		if (event.name == "lost")
			session.warn(event.data + " events were lost");
		const Json json = Json::parse(event.data).value_or(Json());
		if (!json.is_object() || !session.is_table())
			return json.is_object() ? render_event(json, session.style) : std::string();
		return text(json["time"].text(), "  ", json["topic"].text(), "  ", json["subject"].text(),
			    "  by ", json["by"].text(), "  ", json["payload"].text(), '\n');
	});
}

} // namespace

Result<> check_for(const Words &words)
{
	return words.has("--for") ? parse_duration_s(words.get("--for")).transform([](std::uint64_t) {})
				  : Result<>();
}

Result<> emit_event(const Session &session, const std::string &topic, const std::string &subject,
		    const std::string &payload)
{
	Json body = Json::object({{"topic", topic},
				  {"subject", subject},
				  {"payload", payload},
				  {"fabric", session.words.get("--fabric")}});
	if (session.words.has("--keep-created"))
		body.set("keep_created_tokens", true);
	if (session.words.has("--for"))
		body.set("ttl", text(parse_duration_s(session.words.get("--for")).value_or(0)));
	return session.client()
		.send_json("POST", "/api/v1/events", body)
		.transform([&](const Answer &answer) {
			const Json &event = answer.json;
			// A warning may say that another block still applies.
			const char *lifted = event["warnings"].items().empty() ? " is no longer blocked"
									       : " has lost its own block";
			const std::string what = topic == "block.ip"     ? " is blocked"
						 : topic == "unblock.ip" ? lifted
									 : ": " + topic;
			tell_warnings(session, event);
			session.done(text(event["subject"].text(), what,
					  event["until"].is_null() ? "" : " until " + event["until"].text(),
					  scope_of(event), revoked_lines(event)),
				     event);
			const std::string fabric = session.words.get("--fabric");
			for (const Json &other : event["other_addresses"].items())
				session.warn(text(other.text(),
						  " has the same MAC address, but may be another host",
						  ": to block it, run `neuwerkctl block ", other.text(),
						  " --for ", session.words.get("--for"),
						  fabric.empty() ? "" : " --fabric " + fabric, '`'));
		});
}

std::vector<Handler> fabric_handlers()
{
	const auto show_members = [](Session &session) {
		return session.show_watched(fabrics_path, [&](const Json &plane) {
			return session.is_table() ? render_fabric_members(plane["fabrics"])
						  : structured(plane["fabrics"], session.style.format);
		});
	};
	const auto emit = [](Session &session) {
		const std::string subject = session.words.get("SUBJECT");
		return (subject == "-" ? read_token(session.world, subject) : subject)
			.and_then([&](const std::string &read) {
				return emit_event(session, session.words.get("TOPIC"), read,
						  session.words.get("--payload"));
			});
	};
	return {
		{.words = "genkey", .run = generate_key, .offline = true},
		{.words = "fabric list",
		 .run =
			 [](Session &session) {
				 return session.show(fabrics_path, [&](const Json &plane) {
					 return render_fabrics(plane, session.style);
				 });
			 }},
		{.words = "fabric members", .run = show_members},
		ring_command("add"),
		ring_command("use"),
		ring_command("remove"),
		{.words = "fabric emit", .run = emit, .check = check_for},
		{.words = "fabric events", .run = follow_events},
	};
}

} // namespace neuwerk::cli

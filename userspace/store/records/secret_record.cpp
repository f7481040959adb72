// Writes a secret with hosts as a mark and a JSON object.
#include "store/records/secret_record.h"

#include "base/json_fields.h"

namespace neuwerk::records {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view injected_mark = "\0neuwerk injected secret\0"sv; // No bare value starts with it.
constexpr std::int64_t injected_format = 1;

} // namespace

std::string content_of(const InjectedSecret &secret)
{
	return std::string(injected_mark) + json_fields::Writer()
						    .set("format", injected_format)
						    .set("value", secret.value)
						    .set("hosts", secret.hosts)
						    .json();
}

bool is_injected_secret(std::string_view content)
{
	return content.starts_with(injected_mark);
}

std::optional<InjectedSecret> injected_secret_in(std::string_view content)
{
	if (!is_injected_secret(content))
		return std::nullopt;
	json_fields::Reader reader(content.substr(injected_mark.size()), "secret");
	InjectedSecret secret{reader.text("value"), reader.list("hosts")};
	if (reader.number("format") != injected_format || !reader.check())
		return std::nullopt;
	return secret;
}

std::int64_t written_ms(std::string_view envelope, std::int64_t changed_ms)
{
	const auto fields = json_fields::object_of(envelope).value_or(boost::json::object());
	return json_fields::integer_member(fields, "written_ms").value_or(changed_ms);
}

std::string with_written_ms(std::string_view envelope, std::int64_t time_ms)
{
	auto fields = json_fields::object_of(envelope).value_or(boost::json::object());
	fields["written_ms"] = time_ms;
	return boost::json::serialize(fields);
}

} // namespace neuwerk::records

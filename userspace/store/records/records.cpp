// Preserves the JSON fields of other releases, and renders the table of records for the documentation.
#include "store/records/records.h"

#include "base/json_scan.h"
#include "base/text.h"

#include <set>

namespace neuwerk::records {

namespace {

// Calls take(name, value), both as they are written, for each member of an object.
template <typename Take>
void for_each_member(std::string_view object, const Take &take)
{
	JsonScan scan(object);
	if (scan.next() != '{')
		return;
	for (char after = ','; after == ','; after = scan.next()) {
		const std::string_view name = scan.value();
		if (!name.starts_with('"') || scan.next() != ':')
			return;
		take(name, scan.value());
	}
}

std::string_view name_of(Form form)
{
	switch (form) {
	case Form::json:
		return "JSON";
	case Form::edited:
		return "JSON, edited";
	case Form::text:
		return "text";
	case Form::number:
		return "number";
	case Form::pem:
		return "PEM";
	case Form::binary:
		return "binary";
	case Form::sealed:
		return "sealed";
	case Form::envelope:
		return "sealed, names its token";
	}
	return "";
}

} // namespace

std::string with_unknown(std::string_view before, std::string after)
{
	std::set<std::string_view> known;
	for_each_member(after, [&](std::string_view name, std::string_view) { known.insert(name); });
	if (known.empty() || !after.ends_with('}'))
		return after;
	std::string more;
	for_each_member(before, [&](std::string_view name, std::string_view value) {
		if (!known.contains(name))
			more += text(',', name, ':', value);
	});
	after.insert(after.size() - 1, more);
	return after;
}

std::string as_markdown()
{
	std::string rows;
	for (const Kind &kind : kinds)
		rows += text("| `", kind.key, kind.key.ends_with('/') ? "…" : "", "` | ", kind.what, " | ",
			     name_of(kind.form), " | ", kind.is_shown ? "yes" : "no", " | ",
			     kind.follower.empty() ? "–" : kind.follower, " |\n");
	return rows;
}

} // namespace neuwerk::records

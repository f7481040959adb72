// Formats the lines and values of `config explain`.
#include "controller/config/config_page.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t comment_column = 48;

} // namespace

void ConfigPage::line(const std::string &path, const std::string &value,
		      const std::vector<std::string> &aliases, const std::string &otherwise)
{
	const std::string name = open_sections(path);
	std::string out = text(std::string(2 * open_.size(), ' '), name, ": ", value);
	out.resize(std::max(out.size() + 1, comment_column), ' ');
	out_ += text(out, "# ", origin(path, aliases, otherwise), '\n');
}

std::string ConfigPage::open_sections(const std::string &path)
{
	std::vector<std::string> parts(1);
	for (const char c : path)
		if (c == '.')
			parts.emplace_back();
		else
			parts.back() += c;
	const std::string name = parts.back();
	parts.pop_back();
	const auto common = std::ranges::mismatch(open_, parts).in1 - open_.begin();
	open_.resize(static_cast<std::size_t>(common));
	while (open_.size() < parts.size()) {
		out_ += text(std::string(2 * open_.size(), ' '), parts[open_.size()], ":\n");
		open_.push_back(parts[open_.size()]);
	}
	return name;
}

std::string ConfigPage::origin(const std::string &path, const std::vector<std::string> &aliases,
			       const std::string &otherwise) const
{
	for (const std::string &alias : aliases) {
		if (alias.starts_with("--"))
			return text("flag ", alias);
		if (const auto found = written_.find(alias); found != written_.end())
			return text("file, line ", found->second, alias == path ? "" : ", as ",
				    alias == path ? "" : alias);
	}
	if (const auto found = written_.find(path); found != written_.end())
		return text("file, line ", found->second);
	return otherwise.empty() ? "default" : text("default: ", otherwise);
}

std::string yaml_scalar(const std::string &value)
{
	constexpr std::string_view plain =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./-";
	const bool is_null = value.empty() || value == "null" || value == "Null" || value == "NULL";
	if (!is_null && value[0] != '-' && value.find_first_not_of(plain) == std::string::npos)
		return value;
	std::string quoted = "\"";
	for (const char c : value) {
		if (c == '"' || c == '\\')
			quoted += '\\';
		if (static_cast<unsigned char>(c) < 0x20) {
			constexpr const char *digits = "0123456789abcdef";
			quoted += text("\\x", digits[c >> 4 & 1], digits[c & 15]);
			continue;
		}
		quoted += c;
	}
	return quoted + '"';
}

std::string yaml_list(const std::vector<std::string> &items)
{
	std::string out = "[";
	for (const std::string &item : items)
		out += (out.size() > 1 ? ", " : "") + item;
	return out + ']';
}

std::string yaml_scalars(std::vector<std::string> items)
{
	std::ranges::transform(items, items.begin(), yaml_scalar);
	return yaml_list(items);
}

std::string yaml_or_null(const std::string &value)
{
	return value.empty() ? "null" : yaml_scalar(value);
}

std::string yaml_or_null(const std::optional<Endpoint> &endpoint)
{
	return endpoint ? yaml_scalar(format_endpoint(*endpoint)) : "null";
}

std::string yaml_boolean(bool value)
{
	return value ? "true" : "false";
}

} // namespace neuwerk::daemon

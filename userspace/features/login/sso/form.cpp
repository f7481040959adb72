// Joins encoded parameters, and splits lists.
#include "features/login/sso/form.h"

#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::sso {

std::string form_encoded(const Form &form)
{
	std::string encoded;
	for (const auto &[name, value] : form)
		encoded += text(encoded.empty() ? "" : "&", name, '=', percent_encoded(value));
	return encoded;
}

std::string with_query(std::string_view url, const Form &form)
{
	return text(url, !url.contains('?') ? '?' : '&', form_encoded(form));
}

std::vector<std::string> split_list(std::string_view list, char separator)
{
	std::vector<std::string> items;
	while (!list.empty()) {
		const std::string_view item = list.substr(0, list.find(separator));
		list.remove_prefix(std::min(list.size(), item.size() + 1));
		if (!is_blank(item))
			items.emplace_back(trimmed(item));
	}
	return items;
}

} // namespace neuwerk::sso

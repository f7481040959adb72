// Reads JSON of any shape. The field of a text is the nearest key above it.
#include "policy/sets/formats/json_readers.h"

#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/value.h"

#include <boost/json/serialize.hpp>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t attribute_limit_count = 64; // values of one key, and keys that an error offers

// Finds one field for each address family, or else one with hostnames. Only texts within an array count,
// because an error reply may contain the client's address.
class FieldSearch {
public:
	void visit(const Json &value, std::string_view key, bool is_in_array)
	{
		for (const Json &item : items_of(value))
			visit(item, key, true);
		if (value.is_object())
			for (const auto &member : value.get_object())
				visit(member.value(), member.key(), is_in_array);
		if (!is_in_array || !value.is_string())
			return;
		if (const auto item = parse_value(string_of(value))) {
			Fields &fields = item->networks.empty()                ? names_
					 : item->networks[0].address.is_ipv4() ? ipv4_
									       : ipv6_;
			if (fields.size() < example_limit_count)
				fields.insert(key);
		}
	}

	std::set<std::string_view> result(Collector &collector)
	{
		const bool is_ambiguous = ipv4_.size() > 1 || ipv6_.size() > 1;
		Fields found = ipv4_;
		found.merge(ipv6_);
		const std::size_t expected_count = std::max<std::size_t>(found.size(), 1);
		found.merge(names_);
		std::string all;
		for (const std::string_view key : found)
			all += text(all.empty() ? "" : ", ", quoted(key));
		if (found.empty())
			collector.refuse("none of its arrays has addresses or hostnames: select field=KEY");
		if (is_ambiguous || found.size() > expected_count)
			collector.refuse(
				text("the fields ", all, " have entries: select some with field=KEY"));
		return found;
	}

private:
	using Fields = std::set<std::string_view>;

	Fields ipv4_, ipv6_, names_;
};

// A text has the attributes of all objects around it. The parser bounds the depth.
class FieldReader {
public:
	// Without `fields`, the selection names them.
	FieldReader(std::set<std::string_view> fields, Collector &collector)
	    : fields_(std::move(fields)), collector_(collector)
	{
	}

	void visit(const Json &value, std::string_view key)
	{
		if (value.is_object())
			visit_object(value.get_object(), key);
		else if (value.is_array())
			for (const Json &item : value.get_array())
				visit(item, key);
		else if (fields_.empty() || fields_.contains(key))
			read_item(value, key);
	}

private:
	void visit_object(const boost::json::object &object, std::string_view key)
	{
		const std::size_t outer_count = attributes_.size();
		attributes_.emplace_back("under", key);
		for (const auto &member : object)
			add_attribute(lower(member.key()), member.value());
		for (const auto &member : object)
			visit(member.value(), member.key());
		attributes_.resize(outer_count);
	}

	void add_attribute(const std::string &key, const Json &value)
	{
		const bool is_wanted = collector_.selection.has(key);
		if (key == "field" || key == "under" ||
		    (!is_wanted && ++offered_count_ > attribute_limit_count))
			return;
		const auto items = value.is_array() ? items_of(value) : std::span(&value, 1);
		for (const Json &item :
		     items.first(std::min(items.size(), is_wanted ? attribute_limit_count : 1)))
			if (item.is_primitive())
				attributes_.emplace_back(key, item.is_string() ? std::string(string_of(item))
									       : serialize(item));
	}

	void read_item(const Json &value, std::string_view key)
	{
		std::vector<Selection::Attribute> attributes(attributes_.begin(), attributes_.end());
		attributes.emplace_back("field", key);
		if (collector_.has_refused() || !collector_.selection.matches(attributes))
			return;
		collector_.position++;
		if (value.is_null() || value == Json(""))
			collector_.ignore(text("the field ", quoted(key), " is empty"));
		else if (value.is_string())
			collector_.add(string_of(value));
		else
			collector_.skip(serialize(value) + " is not a text");
	}

	const std::set<std::string_view> fields_;
	Collector &collector_;
	std::vector<std::pair<std::string, std::string>> attributes_;
	std::size_t offered_count_ = 0;
};

} // namespace

void read_any_json(const Json &document, Collector &collector)
{
	std::set<std::string_view> fields;
	if (!collector.selection.has("field")) {
		FieldSearch search;
		search.visit(document, "", false);
		fields = search.result(collector);
	}
	FieldReader(std::move(fields), collector).visit(document, "");
}

} // namespace neuwerk::feeds

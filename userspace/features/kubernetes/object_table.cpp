// Keys the table by object, because a finished pod keeps its address and a new pod may get the same one.
#include "features/kubernetes/object_table.h"

#include "base/address.h"
#include "base/printable.h"

#include <boost/json.hpp>

namespace neuwerk::kubernetes {

namespace {

namespace json = boost::json;

constexpr std::size_t text_limit_bytes = 400; // of a name, a label or a message
constexpr std::size_t json_depth_limit = 128; // managedFields nests deeply
constexpr std::int64_t status_gone = 410;

json::value parsed(std::string_view text)
{
	json::error_code error;
	return json::parse(text, error, {}, {.max_depth = json_depth_limit});
}

const json::value &at(const json::value &object, std::string_view pointer)
{
	static const json::value none;
	json::error_code error;
	const json::value *found = object.find_pointer(pointer, error);
	return found ? *found : none;
}

std::string_view text_at(const json::value &object, std::string_view pointer)
{
	const json::string *found = at(object, pointer).if_string();
	return found ? std::string_view(*found) : std::string_view();
}

std::span<const json::value> items_at(const json::value &object, std::string_view pointer)
{
	const json::array *found = at(object, pointer).if_array();
	return found ? std::span(found->data(), found->size()) : std::span<const json::value>();
}

// Kubernetes allows none of the characters that separate the parts of a line.
bool is_plain(std::string_view word)
{
	return word.size() <= text_limit_bytes &&
	       std::ranges::all_of(word, [](char c) { return c > ' ' && c <= '~' && c != ',' && c != '='; });
}

// A pod in the network of its node has the node's address, which other pods use too.
std::set<Address> addresses_of(const json::value &object)
{
	const std::string_view phase = text_at(object, "/status/phase");
	if (phase == "Succeeded" || phase == "Failed" || at(object, "/spec/hostNetwork") == true)
		return {};
	std::vector<std::string_view> written{text_at(object, "/status/podIP")};
	for (const json::value &each : items_at(object, "/status/podIPs"))
		written.push_back(text_at(each, "/ip"));
	for (const json::value &each : items_at(object, "/status/addresses"))
		if (text_at(each, "/type") == "InternalIP")
			written.push_back(text_at(each, "/address"));
	std::set<Address> addresses;
	for (const std::string_view each : written)
		if (const auto address = parse_address(each))
			addresses.insert(*address);
	return addresses;
}

std::vector<std::string> lines_of(const json::value &object)
{
	std::map<std::string_view, std::string_view> sorted;
	if (const json::object *labels = at(object, "/metadata/labels").if_object())
		for (const auto &[key, value] : *labels)
			if (is_plain(key) && value.is_string() && is_plain(value.get_string()))
				sorted[key] = value.get_string();
	std::string labels = ",";
	for (const auto &[key, value] : sorted)
		labels += text(key, '=', value, ',');
	std::vector<std::string> lines;
	if (const std::string_view name = text_at(object, "/metadata/name"); is_plain(name))
		for (const Address &address : addresses_of(object))
			lines.push_back(sets::ScopeLine{format_address(address), name, labels,
							at(object, "/metadata/deletionTimestamp").is_string()}
						.line());
	return lines;
}

std::string message_in(const json::value &status)
{
	return printable(text_at(status, "/message").substr(0, text_limit_bytes));
}

} // namespace

std::string message_of_status(std::string_view json)
{
	return message_in(parsed(json));
}

Result<> ObjectTable::put(const std::string &name, std::vector<std::string> lines)
{
	const auto old = lines_of_.find(name);
	if (old == lines_of_.end() ? lines.empty() : old->second == lines)
		return {};
	if (old == lines_of_.end() && size() == object_limit_count)
		return fail(ErrorKind::unavailable,
			    text("more than ", object_limit_count, " objects have an address"));
	const auto bucket_for = [this](const std::string &line) -> std::set<std::string> & {
		const std::size_t bucket = sets::bucket_of(sets::ScopeLine::parse(line).address);
		changed_.set(bucket);
		return buckets_.at(bucket);
	};
	for (const std::string &line : lines_of_[name])
		bucket_for(line).erase(line);
	for (const std::string &line : lines)
		bucket_for(line).insert(line);
	if (lines.empty())
		lines_of_.erase(name);
	else
		lines_of_[name] = std::move(lines);
	return {};
}

Result<std::string> ObjectTable::add_page(std::string_view json)
{
	const json::value page = parsed(json);
	resource_version_ = text_at(page, "/metadata/resourceVersion");
	if (resource_version_.empty() || !text_at(page, "/kind").ends_with("List"))
		return fail(ErrorKind::unavailable,
			    "the response is no list of Kubernetes objects: check api_server_url");
	for (const json::value &object : items_at(page, "/items"))
		NW_TRY(put(std::string(text_at(object, "/metadata/name")), lines_of(object)));
	return std::string(text_at(page, "/metadata/continue"));
}

// An expired resource version arrives as an event, inside a response with status 200.
Result<> ObjectTable::apply(std::string_view event)
{
	const json::value tree = parsed(event);
	const json::value &object = at(tree, "/object");
	const std::string_view type = text_at(tree, "/type"),
			       version = text_at(object, "/metadata/resourceVersion");
	if (type == "ERROR")
		return fail(at(object, "/code") == status_gone ? ErrorKind::conflict : ErrorKind::unavailable,
			    "the watch failed: " + message_in(object));
	if (version.empty())
		return fail(ErrorKind::unavailable, "the watch has sent something that is no event");
	resource_version_ = version;
	if (type == "BOOKMARK")
		return {};
	return put(std::string(text_at(object, "/metadata/name")),
		   type == "DELETED" ? std::vector<std::string>() : lines_of(object));
}

Result<> ObjectTable::add_events(std::string_view bytes)
{
	for (std::size_t end = 0; (end = bytes.find('\n')) != std::string_view::npos;
	     bytes.remove_prefix(end + 1)) {
		const std::string event = std::exchange(partial_event_, {}).append(bytes.substr(0, end));
		NW_TRY(event.empty() ? Result<>() : apply(event));
	}
	if (partial_event_.append(bytes).size() > event_limit_bytes)
		return fail(ErrorKind::unavailable, text("an event exceeds ", event_limit_bytes, " bytes"));
	return {};
}

sets::SharedList ObjectTable::take_list()
{
	if (changed_.none())
		return nullptr;
	for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++)
		if (changed_[bucket])
			parts_.at(bucket) = sets::Part::of_lines(
				{buckets_.at(bucket).begin(), buckets_.at(bucket).end()});
	changed_.reset();
	return std::make_shared<const sets::List>(parts_);
}

} // namespace neuwerk::kubernetes

// Reads one mapping of the tree of a YAML or TOML file.
#include "controller/config/config_reader.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "controller/config/config_toml.h"
#include "base/yaml/tree.h"
#include "controller/config/gateway_defaults.h"

#include <algorithm>
#include <optional>

namespace neuwerk::daemon {

namespace {

using ValueKind = yaml::Value::Kind;

bool is_mapping(const yaml::Value *value)
{
	return value && value->kind == ValueKind::mapping;
}

Result<yaml::ValuePointer> tree_of_yaml(std::string_view written)
{
	const auto tree = yaml::read_tree(written);
	if (!tree)
		return fail(ErrorKind::invalid_argument, "not YAML: " + tree.error().what);
	if (tree->has_more_documents)
		return fail(ErrorKind::invalid_argument, "the file holds more than one YAML document");
	if (tree->root->kind == ValueKind::null)
		return std::make_shared<const yaml::Value>(); // without a line
	if (tree->root->kind != ValueKind::mapping)
		return fail(ErrorKind::invalid_argument,
			    "the file must be a YAML mapping that starts with version: 1");
	return tree->root;
}

} // namespace

struct ConfigReader::Node {
	yaml::ValuePointer root; // of the file; it owns `mapping`
	const yaml::Value *mapping = nullptr;
	std::string path; // "dataplane.ports[1]"; empty at the top
	std::vector<std::string> known;
	std::optional<Error> error;
	std::shared_ptr<Written> written = std::make_shared<Written>(); // one for the whole file
	std::shared_ptr<const std::string> text_of_file;                // this, too

	[[nodiscard]] std::string path_of(std::string_view key) const
	{
		if (key.empty())
			return path.empty() ? "the file" : path;
		return path.empty() ? std::string(key) : text(path, '.', key);
	}
	[[nodiscard]] const yaml::Value *child(std::string_view key) const
	{
		return yaml::find(*mapping, key);
	}
	void fault(const std::string &where, std::string_view what, const yaml::Value *at)
	{
		if (error)
			return;
		const int line = at ? at->line : 0;
		error = Error{ErrorKind::invalid_argument, text(where, ": ", what)};
		if (line <= 0)
			return;
		error->what += text(" (line ", line, ')');
		const std::string lookalike = lookalike_in(*text_of_file, static_cast<std::size_t>(line));
		error->what += lookalike.empty() ? lookalike : "; " + lookalike;
	}
	// The value of a key that is there and not null; remembers that the key is known.
	const yaml::Value *take(std::string_view key)
	{
		known.emplace_back(key);
		const yaml::Value *value = child(key);
		if (error || !value || value->kind == ValueKind::null)
			return nullptr;
		written->emplace(path_of(key), value->line);
		return value;
	}
	void read_scalar(const std::string &where, const yaml::Value &value, const Read &read)
	{
		if (value.kind != ValueKind::scalar)
			return fault(where, "must be a single value", &value);
		if (const auto outcome = read(value.scalar); !outcome)
			fault(where, outcome.error().what, &value);
	}
	void read_section(const std::string &where, const yaml::Value &value, const ReadSection &read)
	{
		if (!is_mapping(&value))
			return fault(where, "must be a mapping of keys", &value);
		auto node = std::make_unique<Node>();
		node->root = root;
		node->mapping = &value;
		node->path = where;
		node->written = written;
		node->text_of_file = text_of_file;
		ConfigReader section(std::move(node));
		read(section);
		if (const auto outcome = section.finish(); !outcome && !error)
			error = outcome.error();
	}
	bool read_list(std::string_view key, const yaml::Value &value, std::size_t limit,
		       const std::function<void(const std::string &, const yaml::Value &)> &read)
	{
		if (value.items.size() > limit) {
			fault(path_of(key),
			      text("holds ", value.items.size(), " entries; the limit is ", limit), &value);
			return true;
		}
		std::size_t index = 0;
		for (const auto &entry : value.items)
			read(text(path_of(key), '[', index++, ']'), *entry);
		return true;
	}
};

ConfigReader::ConfigReader(std::unique_ptr<Node> node) : node_(std::move(node)) {}
ConfigReader::ConfigReader(ConfigReader &&) noexcept = default;
ConfigReader::~ConfigReader() = default;

Result<ConfigReader> ConfigReader::parse(std::string_view bytes)
{
	NW_TRY(yaml::check_file_size(bytes.size()));
	std::string converted;
	const auto decoded = NW_TRY(utf8_of(bytes, converted));
	const auto root = NW_TRY(is_toml(decoded) ? tree_of_toml(decoded) : tree_of_yaml(decoded));
	auto node = std::make_unique<Node>();
	node->text_of_file = std::make_shared<const std::string>(decoded);
	node->root = with_gateway_defaults(root);
	node->mapping = node->root.get();
	return ConfigReader(std::move(node));
}

bool ConfigReader::scalar(std::string_view key, const Read &read)
{
	const yaml::Value *value = node_->take(key);
	if (value)
		node_->read_scalar(node_->path_of(key), *value, read);
	return value != nullptr;
}

bool ConfigReader::scalars(std::string_view key, std::size_t limit, const Read &read)
{
	const yaml::Value *value = node_->take(key);
	if (!value)
		return false;
	if (value->kind != ValueKind::sequence) {
		node_->read_scalar(node_->path_of(key), *value, read);
		return true;
	}
	return node_->read_list(key, *value, limit, [&](const std::string &where, const yaml::Value &entry) {
		node_->read_scalar(where, entry, read);
	});
}

bool ConfigReader::section(std::string_view key, const ReadSection &read)
{
	const yaml::Value *value = node_->take(key);
	if (value)
		node_->read_section(node_->path_of(key), *value, read);
	return value != nullptr;
}

bool ConfigReader::sections(std::string_view key, std::size_t limit, const ReadSection &read)
{
	const yaml::Value *value = node_->take(key);
	if (!value)
		return false;
	if (value->kind != ValueKind::sequence) {
		node_->fault(node_->path_of(key), "must be a list", value);
		return true;
	}
	return node_->read_list(key, *value, limit, [&](const std::string &where, const yaml::Value &entry) {
		node_->read_section(where, entry, read);
	});
}

std::vector<std::string> ConfigReader::keys() const
{
	std::vector<std::string> names;
	for (const yaml::ValuePointer &key : node_->mapping->keys)
		if (key->kind == ValueKind::scalar)
			names.push_back(key->scalar);
	return names;
}

std::string ConfigReader::path_of(std::string_view key) const
{
	return node_->path_of(key);
}

bool ConfigReader::is_section(std::string_view key) const
{
	return is_mapping(node_->child(key));
}

bool ConfigReader::has(std::string_view key) const
{
	const yaml::Value *value = node_->child(key);
	return value && value->kind != ValueKind::null;
}

bool ConfigReader::is_null(std::string_view key) const
{
	return node_->child(key) && !has(key);
}

bool ConfigReader::is_section(std::string_view section, std::string_view key) const
{
	return is_section(section) && is_mapping(yaml::find(*node_->child(section), key));
}

void ConfigReader::pass_over(std::string_view key)
{
	if (node_->child(key))
		(void)node_->take(key);
}

void ConfigReader::refuse(std::string_view key, std::string_view what)
{
	node_->fault(node_->path_of(key), what, key.empty() ? node_->mapping : node_->child(key));
}

const ConfigReader::Written &ConfigReader::written() const
{
	return *node_->written;
}

Result<> ConfigReader::finish()
{
	std::vector<std::string> seen;
	for (const yaml::ValuePointer &entry : node_->mapping->keys) {
		if (node_->error) // only the first fault counts, and `seen` stays as short as `known`
			break;
		const std::string key = entry->kind == ValueKind::scalar ? entry->scalar : "(not a name)";
		if (std::ranges::find(seen, key) != seen.end())
			node_->fault(node_->path_of(key), "duplicate key", entry.get());
		if (std::ranges::find(node_->known, key) == node_->known.end()) {
			std::string known;
			for (const std::string &name : node_->known)
				known += known.empty() ? name : text(", ", name);
			node_->fault(node_->path_of(key), text("unknown key; valid keys: ", known),
				     entry.get());
		}
		seen.push_back(key);
	}
	if (node_->error)
		return std::unexpected(*node_->error);
	return {};
}

} // namespace neuwerk::daemon

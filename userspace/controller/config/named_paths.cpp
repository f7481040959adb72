// Walks the tree of the file, so that a new key with a path needs no entry here.
#include "controller/config/named_paths.h"

#include "base/saved_text.h"
#include "controller/config/config_toml.h"

namespace neuwerk::daemon {

std::set<std::string> paths_named_in(std::string_view config_file)
{
	std::string converted;
	const auto root = utf8_of(config_file, converted).and_then([](std::string_view decoded) {
		return is_toml(decoded) ? tree_of_toml(decoded)
					: yaml::read_tree(decoded).transform(
						  [](const yaml::Tree &tree) { return tree.root; });
	});
	if (!root)
		return {};
	std::set<std::string> paths;
	std::set<const yaml::Value *> seen; // An alias shares the value of its anchor.
	for (std::vector pending{root->get()}; !pending.empty();) {
		const yaml::Value &parent = *pending.back();
		pending.pop_back();
		for (std::size_t i = 0; i < parent.items.size(); i++) {
			const yaml::Value &value = *parent.items[i];
			const std::string key = i < parent.keys.size() ? parent.keys[i]->scalar : "";
			if (key == "file" || (value.scalar.starts_with('/') && key != "takeover_command"))
				paths.insert(value.scalar);
			if (seen.insert(&value).second)
				pending.push_back(&value);
		}
	}
	return paths;
}

} // namespace neuwerk::daemon

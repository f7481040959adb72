// Turns networks into entries of the set store.
#include "controller/sets/named/set_writer.h"

namespace neuwerk::sets {

namespace {

std::vector<address_sets::Entry> entries_of(std::span<const Network> networks)
{
	std::vector<address_sets::Entry> entries;
	entries.reserve(networks.size());
	for (const Network &network : networks)
		entries.push_back({network});
	return entries;
}

} // namespace

Result<SetId> SetWriter::replace(const std::string &name, std::span<const Network> content)
{
	mark_used(name);
	SetId id = 0;
	const auto write = [&](address_sets::SetStore &store) {
		return store.replace(prefix_ + name, entries_of(content)).transform([&] {
			id = static_cast<SetId>(
				store.find(prefix_ + name).value_or(address_sets::SetInfo()).id);
		});
	};
	return locked_(write).transform([&] { return id; });
}

Result<> SetWriter::add(const std::string &name, std::span<const Network> networks)
{
	return update(name, networks, true);
}

Result<> SetWriter::remove(const std::string &name, std::span<const Network> networks)
{
	return update(name, networks, false);
}

Result<> SetWriter::update(const std::string &name, std::span<const Network> networks, bool adds)
{
	while (!networks.empty()) {
		auto entries = entries_of(networks.first(std::min(networks.size(), step_count)));
		networks = networks.subspan(entries.size());
		const auto write = [&](address_sets::SetStore &store) {
			return adds ? store.update(prefix_ + name, std::move(entries), {})
				    : store.update(prefix_ + name, {}, std::move(entries));
		};
		NW_TRY(locked_(write));
	}
	return {};
}

std::vector<std::string>
SetWriter::erase_unused(const std::function<bool(const std::string &, SetId)> &is_used)
{
	std::vector<std::string> erased;
	(void)locked_([&](address_sets::SetStore &store) -> Result<> {
		for (const address_sets::SetInfo &set : store.list()) {
			if (!set.name.starts_with(prefix_))
				continue;
			const std::string name = set.name.substr(prefix_.size());
			if (is_used(name, static_cast<SetId>(set.id))) {
				mark_used(name);
			} else if (clock_.now() - unused_since_.try_emplace(name, clock_.now())
							   .first->second >=
					   unused_timeout &&
				   store.erase(set.name)) {
				unused_since_.erase(name);
				erased.push_back(name);
			}
		}
		return {};
	});
	return erased;
}

} // namespace neuwerk::sets

// Gives each item an address or a name of its own, so that no two are equal by chance.
#include "properties/edited_policies.h"

#include "base/text.h"

#include <algorithm>
#include <set>

namespace neuwerk::properties {

namespace {

enum class ItemKind : std::uint8_t { set, group, rule };

std::string random_effect(Random &random, ItemKind kind, const NumberedItem &item)
{
	if (kind == ItemKind::set)
		return text("entries: [100.65.0.", item.number,
			    random.pick({", 192.0.2.1", ", 192.0.2.0/24", ", 198.51.100.1"}), ']');
	if (kind == ItemKind::group)
		return text("mode: ", random.pick({"enforce", "enforce", "enforce", "audit"}),
			    random.pick({"", ", default_action: deny", ", default_action: allow"}));
	const std::string own = text("dst_ips: [100.64.0.", item.number, ']');
	const std::string destination =
		item.set != 0 ? "dst_sets: [SET], " + own
		: random.chance(40)
			? text("hosts: [u", item.number, ".test, ",
			       random.pick({"a.test", "'*.a.test'", ".a.test"}), ']')
			: text("dst_cidrs: [", random.pick({"192.0.2.0/24", "192.0.2.1/32", "0.0.0.0/0"}),
			       "], ", own);
	const char *ports = random.pick(
		{"", ", proto: tcp, dst_ports: [22]", ", proto: tcp, dst_ports: [443]", ", proto: tcp"});
	return text("action: ", random.pick({"allow", "allow", "deny"}), ", match: {", destination, ports,
		    '}');
}

NumberedItem random_item(Random &random, ItemKind kind, int &next_number, const NumberedPolicy &policy)
{
	NumberedItem item{next_number, text("item-", next_number)};
	next_number++;
	if (kind == ItemKind::rule && !policy.sets.empty() && random.chance(25))
		item.set = random.pick(policy.sets).number;
	item.effect = random_effect(random, kind, item);
	for (std::uint32_t count = kind == ItemKind::group ? random.below(6) : 0; count > 0; count--)
		item.rules.push_back(random_item(random, ItemKind::rule, next_number, policy));
	return item;
}

bool is_in_use(const NumberedPolicy &policy, int set)
{
	return std::ranges::any_of(policy.groups, [&](const NumberedItem &group) {
		return std::ranges::count(group.rules, set, &NumberedItem::set) != 0;
	});
}

} // namespace

std::string NumberedPolicy::yaml() const
{
	const auto keys_of = [&](const NumberedItem &item, std::size_t priority) {
		std::string effect = item.effect;
		if (item.set != 0)
			effect.replace(effect.find("SET"), 3,
				       std::ranges::find(sets, item.set, &NumberedItem::number)->name);
		return text("id: ", item.name, ", x-number: ", item.number,
			    item.description.empty() ? "" : ", description: ", item.description,
			    has_priorities && priority != 0 ? text(", priority: ", priority) : "", ", ",
			    effect);
	};
	std::string out = "default_policy: deny\nsets: [\n";
	for (const NumberedItem &set : sets)
		out += text("  {", keys_of(set, 0), "},\n");
	out += "  ]\nsource_groups: [\n";
	for (std::size_t group_count = 0; const NumberedItem &group : groups) {
		out += text("  {", keys_of(group, 10 * ++group_count), ",\n   sources: {cidrs: [",
			    group.number % 2 ? "10.0.0.0/24" : "10.0.0.0/16", "], ips: [10.9.0.",
			    group.number, "]}, rules: [\n");
		for (std::size_t rule_count = 0; const NumberedItem &rule : group.rules)
			out += text("    {", keys_of(rule, 10 * ++rule_count), "},\n");
		out += "  ]},\n";
	}
	return out + "  ]\n";
}

NumberedPolicy random_numbered_policy(Random &random)
{
	NumberedPolicy policy{{}, {}, random.chance(20)};
	int next_number = 1;
	for (std::uint32_t count = random.between(1, 2); count > 0; count--)
		policy.sets.push_back(random_item(random, ItemKind::set, next_number, policy));
	for (std::uint32_t count = random.between(1, 3); count > 0; count--)
		policy.groups.push_back(random_item(random, ItemKind::group, next_number, policy));
	return policy;
}

NumberedPolicy randomly_edited(NumberedPolicy policy, Random &random, int first_number)
{
	int next_number = first_number;
	std::set<int> redefined; // After both a rename and an edit, nothing shows that it is the same item.
	for (std::uint32_t count = random.between(1, 4); count > 0; count--) {
		const ItemKind kind = policy.groups.empty()
					      ? ItemKind::group
					      : random.pick({ItemKind::set, ItemKind::group, ItemKind::rule,
							     ItemKind::rule, ItemKind::rule});
		std::vector<NumberedItem> &items =
			kind == ItemKind::set     ? policy.sets
			: kind == ItemKind::group ? policy.groups
						  : policy.groups[random.below(policy.groups.size())].rules;
		const auto insert = [&](NumberedItem item) {
			items.insert(items.begin() + random.below(items.size() + 1), std::move(item));
		};
		const std::uint32_t edit = items.empty() ? 0 : random.below(7);
		const auto item = items.begin() + (items.empty() ? 0 : random.below(items.size()));
		if (edit < 2) {
			insert(random_item(random, kind, next_number, policy));
		} else if (edit == 2 && !is_in_use(policy, item->number)) {
			items.erase(item);
		} else if (edit == 3 && kind != ItemKind::set) {
			NumberedItem moved = std::move(*item);
			items.erase(item);
			insert(std::move(moved));
		} else if (edit == 4) {
			item->description = text("note ", next_number++);
		} else if (redefined.insert(item->number).second) {
			if (edit == 5)
				item->name = text("renamed-", next_number++);
			else
				item->effect = random_effect(random, kind, *item);
		}
	}
	return policy;
}

} // namespace neuwerk::properties

// Allocates a host together with its name, and moves its addresses to a vector when it gets a second one.
#include "features/dns/proxy/host.h"

namespace neuwerk::names {

std::uint32_t owner_hash_of(std::string_view name)
{
	return static_cast<std::uint32_t>(std::hash<std::string_view>()(name)) >> 2 | 1;
}

Host::Pointer Host::create(model::GroupNumber group, std::string_view name)
{
	auto *memory = static_cast<char *>(::operator new(sizeof(Host) + name.size()));
	std::ranges::copy(name, memory + sizeof(Host));
	Pointer host(new (memory) Host);
	host->group = group;
	host->name_bytes_ = static_cast<std::uint32_t>(name.size());
	return host;
}

void Host::Deleter::operator()(Host *host) const
{
	host->~Host();
	::operator delete(host);
}

Host::Pointer Host::clone() const
{
	Pointer copy = create(group, name());
	copy->last_use = last_use;
	copy->has_inline_address_ = has_inline_address_;
	copy->inline_address_ = inline_address_;
	if (overflow_)
		copy->overflow() = *overflow_;
	return copy;
}

Host::Overflow &Host::overflow()
{
	if (!overflow_)
		overflow_ = std::make_unique<Overflow>();
	return *overflow_;
}

HostAddress &Host::add_address(const HostAddress &entry)
{
	if (addresses().empty()) {
		has_inline_address_ = true;
		return inline_address_ = entry;
	}
	if (has_inline_address_)
		overflow().addresses.push_back(inline_address_);
	has_inline_address_ = false;
	return overflow_->addresses.emplace_back(entry);
}

void Host::remove_address(std::size_t index)
{
	if (has_inline_address_)
		has_inline_address_ = false;
	else
		overflow_->addresses.erase(overflow_->addresses.begin() + static_cast<std::ptrdiff_t>(index));
}

} // namespace neuwerk::names

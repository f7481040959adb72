// Records the outcome of each listing, and words it for `status`.
#include "features/discovery/group.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::discovery {

Group::Group(std::string name, daemon::InstanceTag tag, const Clock &clock)
    : name_(std::move(name)), tag_(std::move(tag)), clock_(clock)
{
}

void Group::count_listing(const Result<Instances> &listing)
{
	const std::scoped_lock lock(mutex_);
	(listing ? status_.listing_count : status_.failed_listing_count)++;
	if (!listing && status_.listing_error.empty())
		log::warning(text("discovery of ", name_, ": ", listing.error().what));
	status_.listing_error = listing ? "" : listing.error().what;
	if (listing)
		status_.instance_count = listing->size();
}

Result<std::vector<Endpoint>> Group::find_seeds(aws::Client &client, const Endpoint &own)
{
	const bool is_ipv4 = own.address.is_ipv4();
	auto listing = list_tagged(client, tag_);
	std::vector<Endpoint> seeds;
	for (const auto &[id, instance] : listing.value_or(Instances()))
		if (const auto &address = is_ipv4 ? instance.ipv4 : instance.ipv6)
			seeds.push_back({*address, own.port});
	if (listing && seeds.empty())
		listing = fail(ErrorKind::not_found, text("no running instance has the tag ", tag_.label(),
							  is_ipv4 ? "" : " and an IPv6 address"));
	count_listing(listing);
	std::ranges::sort(seeds, {}, &Endpoint::address);
	return listing.transform([&](const Instances &) { return std::move(seeds); });
}

void Group::find_unreported(aws::Client &client, const NodeRegistry &registry)
{
	auto listing = list_tagged(client, tag_);
	count_listing(listing);
	const auto nodes = registry.list();
	if (!listing || !nodes)
		return;
	for (const Node &node : *nodes)
		listing->erase(node.instance_id);
	const Instant now = clock_.now();
	const std::scoped_lock lock(mutex_);
	std::erase_if(unreported_since_, [&](const auto &each) { return !listing->contains(each.first); });
	status_.unreported.clear();
	for (const auto &[id, instance] : *listing)
		if (now - unreported_since_.try_emplace(id, now).first->second >= boot_timeout)
			status_.unreported.push_back(
				text("instance ", id, " has the tag ", tag_.label(),
				     ", but no data plane has reported it: check that it connects and has "
				     "cloud.aws.report_instance"));
}

void Group::forget_terminated(aws::Client &client, const NodeRegistry &registry)
{
	const auto outcome = sweep(client, registry);
	const Sweep done = outcome.value_or(Sweep());
	for (const Node &node : done.forgotten)
		log::info(text("discovery: ", node.label, " is forgotten, because its instance ",
			       node.instance_id, " is terminated"));
	const std::scoped_lock lock(mutex_);
	status_.sweep_error = outcome ? "" : outcome.error().what;
	status_.forgotten_count += done.forgotten.size();
	status_.kept = done.kept;
}

Group::Status Group::status() const
{
	const std::scoped_lock lock(mutex_);
	return status_;
}

daemon::Check Group::check() const
{
	const Status now = status();
	std::vector<std::string> warnings;
	if (!now.listing_error.empty())
		warnings.push_back(now.listing_error);
	if (!now.sweep_error.empty() && now.sweep_error != now.listing_error)
		warnings.push_back("no node is forgotten: " + now.sweep_error);
	for (const auto *lines : {&now.kept, &now.unreported}) {
		const std::size_t count = std::min(lines->size(), named_limit_count);
		std::copy_n(lines->begin(), count, std::back_inserter(warnings));
		if (count < lines->size())
			warnings.push_back(text("and ", lines->size() - count, " more"));
	}
	daemon::Check check{.name = "discovery:" + name_, .ok = true, .detail = ""};
	for (const std::string &warning : warnings)
		check.detail += text(std::exchange(check.is_warning, true) ? "; " : "", warning);
	if (!check.is_warning)
		check.detail = now.listing_count == 0 ? "waiting for the first listing"
						      : text("instances with the tag ", tag_.label(), ": ",
							     now.instance_count);
	return check;
}

} // namespace neuwerk::discovery

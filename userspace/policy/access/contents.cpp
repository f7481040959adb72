// Takes sets from the documents, and feeds from their lists.
#include "policy/access/contents.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/sets/lists/feed_lines.h"

#include <algorithm>

namespace neuwerk::access_review {

namespace {

Content content_of(const model::NamedSet &set)
{
	Content content{"set " + set.id};
	for (const model::SetEntry &entry : set.entries) {
		std::ranges::copy(entry.networks, std::back_inserter(content.networks));
		if (entry.is_hostname())
			add_name(entry.text, content.names);
	}
	return content;
}

Content content_of(const std::string &feed, const sets::List &list)
{
	Content content{"feed " + feed, true};
	std::size_t count = 0;
	for (std::size_t bucket = 0; bucket < sets::bucket_count && !content.is_cut; bucket++)
		for (const std::string_view written : list.parts.at(bucket).lines()) {
			content.is_cut = ++count > compared_feed_limit_count;
			if (content.is_cut)
				break;
			if (const sets::FeedLine line = sets::FeedLine::parse(written); !line.is_network())
				add_name(line.target, content.names);
			else if (const auto network = parse_network(line.target))
				content.networks.push_back(*network);
		}
	return content;
}

} // namespace

std::vector<Content> contents_of(std::span<const names::PolicyView *const> views, const sets::Lists &feeds)
{
	std::vector<Content> contents;
	std::set<std::string> used;
	for (const names::PolicyView *view : views) {
		for (const model::NamedSet &set : view->policy.sets)
			contents.push_back(content_of(set));
		if (const auto &resolved = view->compiled.resolved()) {
			used.insert(resolved->destination_feeds.begin(), resolved->destination_feeds.end());
			used.insert(resolved->source_feeds.begin(), resolved->source_feeds.end());
		}
	}
	for (const std::string &feed : used)
		if (const auto list = feeds.find(feed); list != feeds.end() && list->second)
			contents.push_back(content_of(feed, *list->second));
	for (Content &content : contents) {
		content.addresses = ranges_of(content.networks);
		sort_names(content.names);
	}
	return contents;
}

void add_name(std::string_view entry, std::vector<std::string> &names)
{
	if (entry.starts_with('.')) {
		names.push_back(text('*', entry));
		entry.remove_prefix(1);
	}
	names.emplace_back(entry);
}

void sort_names(std::vector<std::string> &names)
{
	std::ranges::sort(names);
	names.erase(std::ranges::unique(names).begin(), names.end());
}

std::string example_name_of(std::string entry)
{
	if (entry == hosts::every_name)
		entry += ".example";
	for (std::size_t star = 0; (star = entry.find('*')) != std::string::npos;)
		entry.replace(star, 1, "any-name");
	return entry;
}

} // namespace neuwerk::access_review

// Reads the name and response address triggers of a response policy zone (draft-vixie-dnsop-dns-rpz).
#include "policy/sets/formats/readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"

namespace neuwerk::feeds {

namespace {

constexpr std::string_view address_trigger = ".rpz-ip";
constexpr std::size_t ipv4_trigger_labels = 5;

// The labels are the prefix length and the address from its end: 24.0.2.0.192, or 48.zz.1.db8.2001.
std::string network_of_trigger(std::string_view trigger)
{
	const auto labels = words_of(trigger, ".");
	if (labels.empty())
		return {};
	const bool is_ipv4 = labels.size() == ipv4_trigger_labels && std::ranges::count(labels, "zz") == 0;
	std::string address;
	for (std::size_t i = labels.size() - 1; i > 0; i--)
		if (labels[i] == "zz")
			address += address.empty() ? "::" : ":";
		else
			address += text(labels[i], i == 1 ? "" : is_ipv4 ? "." : ":");
	return text(address, '/', labels[0]);
}

class ZoneReader {
public:
	explicit ZoneReader(Collector &collector) : collector_(collector) {}

	void read_line(std::string_view line)
	{
		const std::string lowered = lower(line.substr(0, line.find(';')));
		const auto words = words_of(lowered);
		const bool continues_record = is_in_parentheses_;
		if (const std::size_t last = lowered.find_last_of("()"); last != std::string::npos)
			is_in_parentheses_ = lowered[last] == '(';
		if (words.empty() || continues_record || words[0] == "$ttl")
			return;
		if (words[0] == "$origin" && words.size() == 2) {
			origin_ = absolute(words[1]);
		} else if (words[0].starts_with('$')) {
			collector_.skip(text("the directive ", quoted(words[0]), " is not supported"));
		} else {
			const bool has_owner = words[0].data() == lowered.data();
			if (has_owner)
				owner_ = absolute(words[0]);
			read_record(std::span(words).subspan(has_owner ? 1 : 0));
		}
	}

	void finish()
	{
		if (is_in_parentheses_)
			collector_.refuse("it ends within a record, so it is cut off");
	}

private:
	[[nodiscard]] std::string absolute(std::string_view name) const
	{
		if (name == "@")
			return origin_;
		return name.ends_with('.') ? std::string(name)
					   : text(name, '.', origin_ == "." ? "" : origin_);
	}

	// `words` are: [TTL] [CLASS] TYPE DATA
	void read_record(std::span<const std::string_view> words)
	{
		while (!words.empty() && (words[0] == "in" || (words[0][0] >= '0' && words[0][0] <= '9')))
			words = words.subspan(1);
		if (words.size() < 2)
			return collector_.skip("the record has no type or no data");
		if (words[0] == "soa") {
			zone_ = owner_;
			if (origin_ == ".")
				origin_ = zone_;
		}
		if (owner_ == zone_)
			return;
		const std::string suffix = zone_ == "." ? "." : "." + zone_;
		if (!owner_.ends_with(suffix))
			return collector_.skip(text(quoted(owner_), " is outside the zone"));
		const std::string_view trigger =
			std::string_view(owner_).substr(0, owner_.size() - suffix.size());
		const std::string_view action = words[0] == "cname" ? words[1] : "";
		const Traits traits{.is_exception =
					    action == "rpz-passthru." || action == text(trigger, '.')};
		if (action == "rpz-tcp-only." ||
		    (words[0] != "cname" && words[0] != "a" && words[0] != "aaaa"))
			collector_.skip(
				text("the record of ", quoted(trigger), " neither blocks nor exempts it"));
		else if (trigger.ends_with(address_trigger))
			collector_.add(network_of_trigger(
					       trigger.substr(0, trigger.size() - address_trigger.size())),
				       traits);
		else if (trigger.substr(trigger.rfind('.') + 1).starts_with("rpz-"))
			collector_.skip(
				text(quoted(trigger), " names a name server or a client, not a destination"));
		else
			collector_.add(trigger, traits);
	}

	Collector &collector_;
	std::string origin_ = ".", zone_ = ".", owner_ = "."; // A file need not name its zone.
	bool is_in_parentheses_ = false;
};

} // namespace

void read_rpz(std::string_view list, Collector &collector)
{
	ZoneReader reader(collector);
	for_each_line(list, collector.position, [&](std::string_view line) { reader.read_line(line); });
	reader.finish();
}

} // namespace neuwerk::feeds

// Encodes grants. A file is a line, "neuwerk grants FORMAT BOOT LEAD", and records. Their times hold within
// that boot; for another one they are converted by the wall clock.
//
// An IPv6 grant and an alias have the address 0.0.0.0, which earlier releases ignore. Their name is followed
// by a zero byte, and then by '6' and the address, or by 'c' and the target.
#include "features/dns/proxy/journal.h"

#include "base/crc32c.h"
#include "base/text.h"
#include "features/dns/proxy/message.h"

#include <fcntl.h>

#include <algorithm>
#include <sstream>

namespace neuwerk::names {

namespace {

constexpr std::size_t fixed_bytes = 26, checksum_bytes = 4, small_log_bytes = 1 << 20,
		      log_limit_bytes = 64 << 20;
constexpr std::int64_t copy_period_s = 60;                  // and as much again for each MiB
constexpr std::int64_t time_bias_s = std::int64_t{1} << 47; // times before a boot are negative
constexpr const char *previous = ".previous";

std::uint64_t wide_number_at(std::string_view bytes, std::size_t offset, std::size_t size)
{
	std::uint64_t number = 0;
	for (std::size_t at = 0; at < size; at += 2)
		number = number << 16 | number_at(bytes, offset + at);
	return number;
}

void add_wide_number(std::string &out, std::uint64_t number, std::size_t size)
{
	while (size-- > 0)
		out += static_cast<char>(number >> (8 * size));
}

} // namespace

std::string boot_id_of(Files &files)
{
	const std::string id = files.read("/proc/sys/kernel/random/boot_id").value_or("unknown");
	return id.substr(0, id.find('\n'));
}

void encode(const Grant &grant, std::string &out)
{
	if (grant.group.size() > UINT16_MAX)
		return;
	const std::size_t begin = out.size();
	std::string extension;
	if (!grant.target.empty())
		extension = text('\0', 'c', grant.target);
	else if (!grant.address.is_ipv4())
		extension =
			text('\0', '6').append(grant.address.bytes().begin(), grant.address.bytes().end());
	add_wide_number(out, grant.group.size() << 16 | (grant.name.size() + extension.size()), 4);
	add_wide_number(out, extension.empty() ? grant.address.to_ipv4() : 0, 4);
	for (const std::int64_t time_s : {grant.answered_s, grant.ttl_end_s, grant.until_s})
		add_wide_number(out, static_cast<std::uint64_t>(time_s + time_bias_s), 6);
	out.append(grant.group).append(grant.name).append(extension);
	add_wide_number(out, crc32c(std::string_view(out).substr(begin)), checksum_bytes);
}

std::vector<Grant> decode_all(std::string_view bytes, std::int64_t shift_s)
{
	std::vector<Grant> grants;
	while (const auto grant = decode(bytes))
		grants.push_back(grant->shifted(shift_s));
	return grants;
}

std::optional<Grant> decode(std::string_view &bytes)
{
	if (bytes.size() < fixed_bytes)
		return std::nullopt;
	const std::size_t group_bytes = number_at(bytes, 0),
			  size = fixed_bytes + group_bytes + number_at(bytes, 2);
	const std::string_view record = bytes.substr(0, size);
	if (bytes.size() < size + checksum_bytes ||
	    wide_number_at(bytes, size, checksum_bytes) != crc32c(record))
		return std::nullopt;
	bytes.remove_prefix(size + checksum_bytes);
	const auto time_at = [&](std::size_t offset) {
		return static_cast<std::int64_t>(wide_number_at(record, offset, 6)) - time_bias_s;
	};
	std::string_view extension = record.substr(fixed_bytes + group_bytes);
	const std::string_view name = extension.substr(0, extension.find('\0'));
	extension.remove_prefix(std::min(name.size() + 1, extension.size()));
	Grant grant{std::string(record.substr(fixed_bytes, group_bytes)),
		    std::string(name),
		    ipv4(static_cast<std::uint32_t>(wide_number_at(record, 4, 4))),
		    time_at(8),
		    time_at(14),
		    time_at(20)};
	if (Address::Bytes address; extension.starts_with('6') && extension.size() == 1 + address.size()) {
		std::ranges::copy(extension.substr(1), address.begin());
		grant.address = Address(address);
	} else if (extension.starts_with('c')) {
		grant.target = extension.substr(1);
	}
	return grant;
}

std::string Journal::head() const
{
	return text("neuwerk grants ", format, ' ', options_.boot_id, ' ', options_.wall_lead_s(), '\n');
}

std::string Journal::log_path() const
{
	return options_.run_directory + "/grants.log";
}

std::vector<Grant> Journal::load() const
{
	auto all = options_.files.read(options_.run_directory + "/grants");
	if (!all)
		all = options_.files.read(options_.state_directory + "/grants");
	std::vector<Grant> found;
	for (const auto &content :
	     {all, options_.files.read(log_path() + previous), options_.files.read(log_path())}) {
		std::string_view bytes = content ? *content : std::string_view();
		const std::string_view line = bytes.substr(0, bytes.find('\n') + 1);
		std::string program, kind, boot_id;
		std::int64_t written_format = 0, lead_s = 0;
		if (!(std::istringstream(std::string(line)) >> program >> kind >> written_format >> boot_id >>
		      lead_s) ||
		    written_format != format || lead_s < -time_bias_s || lead_s > time_bias_s)
			continue;
		bytes.remove_prefix(line.size());
		const std::int64_t shift_s =
			boot_id == options_.boot_id ? 0 : lead_s - options_.wall_lead_s();
		while (const auto grant = decode(bytes))
			found.push_back(grant->shifted(shift_s));
	}
	return found;
}

Result<> Journal::append(const std::vector<Grant> &updates)
{
	std::string bytes;
	for (const Grant &grant : updates)
		encode(grant, bytes);
	is_copy_behind_ = true;
	const std::lock_guard lock(mutex_);
	log_bytes_ += bytes.size();
	if (!log_)
		return {};
	if (log_bytes_ > log_limit_bytes) {
		log_.reset();
		return fail(ErrorKind::resource_exhausted,
			    text(log_path(), " has reached its limit of ", log_limit_bytes >> 20,
				 " MiB; the next sweep saves all grants"));
	}
	const ssize_t written = write(log_.get(), bytes.data(), bytes.size());
	if (written == std::ssize(bytes))
		return {};
	const Error error = system_error("write", log_path(), written < 0 ? errno : ENOSPC);
	log_.reset();
	return std::unexpected(error);
}

Result<> Journal::begin_log()
{
	(void)options_.files.rename(log_path(), log_path() + previous);
	log_ = Fd(open(log_path().c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
	log_bytes_ = 0;
	const std::string line = head();
	if (log_ && write(log_.get(), line.data(), line.size()) == std::ssize(line))
		return {};
	const Error error = system_error("write", log_path(), errno);
	log_.reset();
	return std::unexpected(error);
}

// The previous log stays until the snapshot contains all its grants.
Result<> Journal::save(const Grants &grants, bool is_last)
{
	const bool is_copy_due = is_copy_behind_ && (is_last || grants.now_s() >= copy_due_s_);
	std::unique_lock lock(mutex_);
	if (log_ && !is_copy_due && log_bytes_ < std::max(small_log_bytes, saved_bytes_))
		return {};
	const Result<> begun = begin_log();
	lock.unlock();
	if (is_copy_due)
		is_copy_behind_ = false;
	std::string bytes = head();
	grants.scan([&](const Grant &grant) { encode(grant, bytes); });
	saved_bytes_ = bytes.size();
	const auto saved =
		write_whole(options_.files, options_.run_directory + "/grants", bytes).and_then([&] {
			return options_.files.remove(log_path() + previous);
		});
	Result<> copied;
	if (is_copy_due) {
		copy_due_s_ =
			grants.now_s() + copy_period_s * static_cast<std::int64_t>(1 + (bytes.size() >> 20));
		copied = write_whole(options_.files, options_.state_directory + "/grants", bytes);
		is_copy_behind_ = is_copy_behind_ || !copied;
	}
	return !begun ? begun : !saved ? saved : copied;
}

} // namespace neuwerk::names

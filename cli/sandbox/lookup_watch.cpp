// Answers fanotify in a helper process, which appends records of one size to a file in memory.
#include "sandbox/lookup_watch.h"

#include "base/text.h"
#include "sandbox/namespaces.h"

#include <fcntl.h>
#include <sys/fanotify.h>
#include <sys/mman.h>
#include <filesystem>
#include <sstream>

namespace neuwerk::cli {

namespace {

// A record has the directory and the words, each with a null byte after it, and then more null bytes.
std::string record_of(pid_t pid)
{
	std::error_code unused;
	std::string record =
		std::filesystem::read_symlink(text("/proc/", pid, "/cwd"), unused).string() + '\0';
	std::array<char, LookupWatch::line_limit_bytes> line{};
	const Fd file(open(text("/proc/", pid, "/cmdline").c_str(), O_RDONLY | O_CLOEXEC));
	if (const ssize_t count = read(file.get(), line.data(), line.size()); count > 0)
		record.append(line.data(), static_cast<std::size_t>(count));
	record.resize(LookupWatch::line_limit_bytes);
	return record;
}

// When this process ends, the kernel lets every program pass.
void record_openers(int group, int records)
{
	std::set<std::string> seen;
	for (fanotify_event_metadata event{};
	     seen.size() < LookupWatch::program_limit_count && read(group, &event, sizeof event) > 0;) {
		const Fd opened(event.fd);
		if (event.pid != getppid()) // `run` opens the file to update it.
			if (const auto [record, is_new] = seen.insert(record_of(event.pid)); is_new)
				std::ignore = write(records, record->data(), record->size());
		const fanotify_response response{event.fd, FAN_ALLOW};
		if (write(group, &response, sizeof response) < 0 &&
		    errno != ENOENT) // The program was killed.
			return;
	}
}

} // namespace

void LookupWatch::start(const std::string &path)
{
	const Fd group(fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC, O_RDONLY | O_CLOEXEC));
	records_ = Fd(memfd_create("programs", MFD_CLOEXEC));
	if (records_ && fanotify_mark(group.get(), FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD, path.c_str()) == 0)
		(void)start_helper({group.get(), records_.get()},
				   [&] { record_openers(group.get(), records_.get()); });
}

std::vector<ResolvingProgram> LookupWatch::programs() const
{
	std::vector<ResolvingProgram> found;
	for (std::string record(line_limit_bytes, '\0');
	     pread(records_.get(), record.data(), record.size(), std::ssize(found) * std::ssize(record)) ==
	     std::ssize(record);) {
		std::istringstream words(record.substr(0, record.find_last_not_of('\0') + 1));
		ResolvingProgram &program = found.emplace_back();
		std::getline(words, program.directory, '\0');
		for (std::string word; std::getline(words, word, '\0');)
			program.line.push_back(word);
	}
	return found;
}

} // namespace neuwerk::cli

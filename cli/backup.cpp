// neuwerkctl cluster backup, restore: the records as a file, and back.
#include "neuwerkd.h"
#include "nouns.h"

#include "base/fd.h"
#include "base/text.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <optional>

namespace neuwerk::cli {

namespace {

// Pieces in their order, to standard output or to a file that has its name when it is whole.
class Sink {
public:
	Sink(World &world, std::string path) : world_(world), path_(std::move(path)) {}

	Result<> open()
	{
		if (is_output())
			return {};
		// The name is unique, so that two backups to one path never write to the same file.
		constexpr std::string_view suffix = ".part";
		part_ = text(path_, ".XXXXXX", suffix);
		file_ = Fd(mkostemps(part_.data(), static_cast<int>(suffix.size()), O_CLOEXEC)); // mode 0600
		return file_ ? Result<>() : tl::unexpected(system_error("create", path_, errno));
	}
	bool write(std::string_view piece)
	{
		bytes_ += piece.size();
		if (is_output()) {
			world_.out(piece);
			return true;
		}
		while (!piece.empty()) {
			const ssize_t count = ::write(file_.get(), piece.data(), piece.size());
			if (count < 0 && errno == EINTR)
				continue;
			if (count < 0) {
				fault_ = system_error("write", part_, errno);
				return false;
			}
			piece.remove_prefix(static_cast<std::size_t>(count));
		}
		return true;
	}
	// `expected_bytes`: what the appliance announced.
	Result<> close(const std::string &expected_bytes)
	{
		if (!fault_ && text(bytes_) != expected_bytes)
			fault_ = {ErrorKind::unavailable,
				  text("backup: ", bytes_, " bytes received, expected ", expected_bytes,
				       ": try again")};
		if (!fault_ && !is_output() && fsync(file_.get()) != 0)
			fault_ = system_error("fsync", part_, errno);
		if (fault_) {
			give_up();
			return tl::unexpected(*fault_);
		}
		if (is_output())
			return {};
		has_replaced_ = access(path_.c_str(), F_OK) == 0;
		if (auto renamed = world_.files->rename(part_, path_); !renamed) {
			give_up();
			return renamed;
		}
		return world_.files->sync_directory(directory_of(path_));
	}
	void give_up() const
	{
		if (!is_output())
			(void)world_.files->remove(part_);
	}

	[[nodiscard]] bool is_output() const
	{
		return path_ == "-";
	}
	[[nodiscard]] std::uint64_t bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] bool has_replaced() const
	{
		return has_replaced_;
	}

private:
	World &world_;
	const std::string path_;
	std::string part_; // the temporary file
	Fd file_;
	bool has_replaced_ = false;
	std::uint64_t bytes_ = 0;
	std::optional<Error> fault_;
};

std::string default_path(std::int64_t now_s)
{
	return archive_name("neuwerk-backup-", now_s, ".tar");
}

Result<> take(const Session &session)
{
	std::string path = session.words.get("--output");
	if (path.empty())
		path = default_path(session.world.now_s());
	Sink sink(session.world, path);
	if (auto opened = sink.open(); !opened)
		return opened;
	const std::string consistency = session.words.has("--local") ? "local" : "";
	const auto answer = session.client().download(
		{.method = "POST",
		 .path = Query("/api/v1/cluster/backup").add("consistency", consistency).path()},
		[&](std::string_view piece) { return sink.write(piece); });
	if (!answer) {
		sink.give_up();
		return tl::unexpected(answer.error());
	}
	if (auto closed = sink.close(answer->header("x-neuwerk-archive-bytes")); !closed)
		return closed;
	if (sink.has_replaced() && session.is_table())
		session.warn(text("replaced the existing file ", path));
	if (!sink.is_output())
		session.done(path, Json::object({{"path", path},
						 {"bytes", sink.bytes()},
						 {"replaced", sink.has_replaced()}}));
	return {};
}

Result<> restore(const Session &session)
{
	std::vector<std::string> words{"restore"};
	for (const char *flag : {"--from-state", "--set-aside", "--check"})
		if (session.words.has(flag))
			words.emplace_back(flag);
	if (session.words.has("FILE"))
		words.push_back(session.words.get("FILE"));
	return become_neuwerkd(session, std::move(words));
}

Result<> check_restore(const Words &words)
{
	if (words.has("FILE") != words.has("--from-state"))
		return {};
	return fail(ErrorKind::invalid_argument, "specify either FILE or --from-state");
}

} // namespace

std::vector<Command> backup_commands()
{
	std::vector<Option> options = neuwerkd_options();
	for (const Option &own :
	     std::vector<Option>{{.name = "--from-state",
	     .help = "Restore from the data on this node, the last survivor of its cluster"},
				 {.name = "--set-aside",
				 .help = "Rename existing data before restoring; nothing is deleted"},
				 {.name = "--check",
				 .help = "Only verify and describe the backup; neuwerkd may be running"},
				 {.name = "FILE", .help = "Backup file", .is_file = true}})
		options.push_back(own);
	return {
		{.words = "cluster backup",
		 .help = "Back up a running cluster or standalone node to a file",
		 .options = {{.name = "--output",
			      .value = "PATH",
			      .help = "Output file, replaced if it exists, or - for stdout "
				      "(default neuwerk-backup-<time>.tar)",
			      .is_file = true},
			     {.name = "--local",
			      .help = "Back up this node's copy, which needs no quorum but may be stale"}},
		 .run = [](Session &session) { return take(session); }},
		{.words = "cluster restore",
		 .help = "Restore a backup on this host as a single node; stop neuwerkd first",
		 .options = options,
		 .run = [](Session &session) { return restore(session); },
		 .check = check_restore,
		 .offline = true},
	};
}

} // namespace neuwerk::cli

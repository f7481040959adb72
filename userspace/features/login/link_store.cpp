// Reads and writes the files in login-links/.
#include "features/login/link_store.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <unistd.h>

#include <filesystem>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t link_secret_bytes = 16;   // Hexadecimal digits are easy to type from a VM's screen.
constexpr std::int64_t clock_step_limit_s = 60; // A clock that steps back further ends all links.

std::unexpected<Error> no_link()
{
	return fail(ErrorKind::not_found, "no such login link");
}

} // namespace

LinkStore::LinkStore(Files &files, const std::string &run_directory)
    : files_(files), directory_(run_directory + "/login-links")
{
}

std::string LinkStore::path_of(std::string_view secret) const
{
	return text(directory_, '/', crypto::to_hex(crypto::sha256(secret)), ".json");
}

Result<LoginLink> LinkStore::read(const std::string &path, std::int64_t now_s) const
{
	json_fields::Reader fields(files_.read(path).value_or(""), path);
	LoginLink link{fields.text("user"), fields.text("role"), fields.number("first_login") != 0};
	const std::int64_t created_s = fields.number("created_s");
	if (!fields.check() || created_s <= now_s - link_lifetime_s || created_s > now_s + clock_step_limit_s)
		return no_link();
	return link;
}

std::size_t LinkStore::remove_expired(std::int64_t now_s) const
{
	std::size_t count = 0;
	std::error_code error;
	for (std::filesystem::directory_iterator file(directory_, error), end; !error && file != end;
	     file.increment(error))
		if (file->path().extension() == ".json" &&
		    (read(file->path(), now_s) || !files_.remove(file->path())))
			count++;
	return count;
}

Result<std::string> LinkStore::create(const LoginLink &link, std::int64_t now_s) const
{
	if (remove_expired(now_s) >= link_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text(link_limit_count, " login links are unused: wait until one expires"));
	std::string secret = crypto::to_hex(crypto::random_bytes(link_secret_bytes));
	const boost::json::object fields{{"user", link.user},
					 {"role", link.role},
					 {"first_login", link.is_for_first_login ? 1 : 0},
					 {"created_s", now_s}};
	NW_TRY(make_private_directory(directory_));
	NW_TRY(write_whole(files_, path_of(secret), boost::json::serialize(fields)));
	return secret;
}

Result<LoginLink> LinkStore::redeem(std::string_view secret, std::int64_t now_s) const
{
	const std::string path = path_of(secret);
	const auto link = read(path, now_s);
	// Unlike Files::remove(), unlink() succeeds for only one of two concurrent requests.
	return ::unlink(path.c_str()) == 0 ? link : no_link();
}

std::string link_url(std::string_view base_url, std::string_view secret)
{
	return text(base_url, "/login#link=", secret);
}

} // namespace neuwerk::daemon

// Polls the certificate and key files, and creates a new SSL_CTX when they change. Open connections keep the
// old one.
#include "api/http/certificate_watch.h"

#include "api/http/tls_context.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"

#include <utility>

namespace neuwerk::api {

std::string CertificateWatch::content() const
{
	SystemFiles files;
	const auto certificate = files.read(certificate_path_), key = files.read(key_path_);
	return certificate && key ? text(*certificate, *key) : "";
}

TlsContext CertificateWatch::current() const
{
	const std::lock_guard lock(mutex_);
	return current_;
}

Result<> CertificateWatch::read()
{
	const std::lock_guard reading(reading_);
	read_ = content();
	auto context = NW_TRY(make_tls_context(certificate_path_, key_path_));
	const std::lock_guard lock(mutex_);
	current_ = std::move(context);
	return {};
}

void CertificateWatch::poll()
{
	auto done = renew_ ? renew_() : Result<>();
	const auto has_changed = [this] {
		const std::lock_guard reading(reading_);
		const std::string now = content();
		return !now.empty() && now != read_;
	};
	if (has_changed())
		if (auto taken = read(); !taken)
			done = std::move(taken);
	const std::string fault = done ? "" : done.error().what;
	const std::lock_guard reading(reading_);
	if (fault != logged_ && !fault.empty())
		log::warning(text(fault, "; the certificate from before stays in use"));
	logged_ = fault;
}

} // namespace neuwerk::api

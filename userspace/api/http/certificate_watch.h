// Renews the certificate of a running server in time, and reloads its files when they change.
#pragma once

#include "api/http/transport.h"
#include "base/result.h"

#include <functional>
#include <mutex>
#include <string>

namespace neuwerk::api {

// Safe from every thread.
class CertificateWatch {
public:
	// `renew` replaces the files when a renewal is due. It may be empty.
	CertificateWatch(std::string certificate_path, std::string key_path, std::function<Result<>()> renew)
	    : certificate_path_(std::move(certificate_path)), key_path_(std::move(key_path)),
	      renew_(std::move(renew))
	{
	}

	// Returns the context for new connections, or null until read() has succeeded.
	[[nodiscard]] TlsContext current() const;
	// Reads the files. After an error the previous certificate stays in use.
	[[nodiscard]] Result<> read();
	// Renews the certificate if due, and reloads the files if they changed. Each error is logged once.
	void poll();

private:
	[[nodiscard]] std::string content() const; // of both files; empty if one is missing

	const std::string certificate_path_, key_path_;
	const std::function<Result<>()> renew_;
	std::mutex reading_; // serialises reads, and guards the next two members
	std::string read_, logged_;
	mutable std::mutex mutex_; // guards current_
	TlsContext current_;
};

} // namespace neuwerk::api

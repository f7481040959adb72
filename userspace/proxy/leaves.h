// Makes the certificates that intercepted clients see, and keeps the recent ones.
#pragma once

#include "policy/inspection/openssl.h"

#include <list>
#include <mutex>
#include <string>
#include <unordered_map>

namespace neuwerk::proxy {

using inspection::Owned;

// Safe from every thread.
class Leaves {
public:
	static constexpr std::size_t cache_limit_count = 4096;

	Leaves(Owned<X509> ca, Owned<EVP_PKEY> ca_key);

	struct Found {
		std::shared_ptr<X509> certificate; // null if signing failed
		bool is_new;
	};
	// `host` is a DNS name or an address.
	[[nodiscard]] Found find(const std::string &host, std::time_t now_s);
	[[nodiscard]] EVP_PKEY *key() const // of every leaf
	{
		return key_.get();
	}
	[[nodiscard]] bool is_ca_valid(std::time_t now_s) const;

private:
	struct Entry {
		std::string host;
		std::shared_ptr<X509> certificate;
		std::time_t made_s;
	};
	[[nodiscard]] Owned<X509> make(const std::string &host, std::time_t now_s) const;

	const Owned<X509> ca_;
	const Owned<EVP_PKEY> ca_key_, key_;
	std::mutex mutex_;         // for the members below
	std::list<Entry> entries_; // the last used first
	std::unordered_map<std::string_view, std::list<Entry>::iterator> by_host_;
};

} // namespace neuwerk::proxy

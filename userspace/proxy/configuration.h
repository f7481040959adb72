// Holds the settings in the form that connections use: TLS contexts and the CA.
#pragma once

#include "proxy/peer.h"

namespace neuwerk::proxy {

// Safe from every thread.
class Configuration {
public:
	[[nodiscard]] static Result<std::shared_ptr<const Configuration>> of(Settings settings);
	explicit Configuration(Settings settings);
	~Configuration();

	[[nodiscard]] const Settings &settings() const // without the CA's key
	{
		return settings_;
	}
	[[nodiscard]] bool has_valid_ca() const;

	// The parent is asked for a tunnel to `authority`, unless that is empty.
	[[nodiscard]] Result<Hop> hop_to_parent(std::string_view authority) const;

	// Verifies the server for `name`, or for its address without one.
	[[nodiscard]] std::unique_ptr<TlsStream> stream_to_server(Wire &wire, const std::string &name,
								  const Address &address,
								  std::string_view alpn) const;
	// Verifies only that the server has the key of its certificate.
	[[nodiscard]] std::unique_ptr<TlsStream> stream_for_probe(Wire &wire, const std::string &name) const;

	struct ToClient {
		std::unique_ptr<TlsStream> stream; // null if no leaf could be made
		bool has_new_leaf;
	};
	[[nodiscard]] ToClient stream_to_client(Wire &wire, const std::string &host) const;

private:
	struct Contexts;
	Settings settings_;
	std::unique_ptr<Contexts> contexts_;
	ParentHandshake::Turn parent_turn_ = std::make_shared<std::atomic<std::size_t>>();
};

} // namespace neuwerk::proxy

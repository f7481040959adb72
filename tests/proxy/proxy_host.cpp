// Runs the proxy's engine on loopback, without XDP: `nw_proxy_host THREADS [quiet]`.
//
// Each line of the input is a command, and gets one line `= ANSWER`. Each report is a line of JSON.
//
//   set KEY VALUE, configure     change the settings
//   policy FILE                  activate a policy. Clients have the addresses 127.0.0.1 and ::1.
//   forward ADDRESS:PORT         answer with a port whose connections have this destination
//   explicit                     answer with an explicit proxy port
//   name NAME [ADDRESS…]         let the name resolve
//   grants on|off                say whether the rules with hosts have a DNS grant
//   probe ADDRESS:PORT NAME      answer with the fingerprint of the server
//   advance SECONDS              move the clock of the timeouts
//   counters
#include "base/address.h"
#include "base/files.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/grant_sets.h"
#include "policy/policy.h"
#include "policy/tls_image.h"
#include "proxy/engine.h"

#include <boost/json.hpp>

#include <netinet/in.h>
#include <sys/socket.h>

#include <atomic>
#include <future>
#include <iostream>
#include <map>
#include <sstream>
#include <thread>

using namespace neuwerk;

namespace {

template <typename T>
T checked(Result<T> result)
{
	if (!result)
		throw std::runtime_error(result.error().what);
	if constexpr (!std::is_void_v<T>)
		return std::move(*result);
}

std::string content_of(const std::string &path)
{
	return checked(SystemFiles().read(path));
}

void print(const std::string &line)
{
	static std::mutex mutex;
	const std::scoped_lock lock(mutex);
	std::cout << line << '\n' << std::flush;
}

// Returns the socket and its port.
std::pair<Fd, std::uint16_t> listen_on_loopback(bool is_ipv4)
{
	sockaddr_in v4{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
	sockaddr_in6 v6{AF_INET6, 0, 0, in6addr_loopback, 0};
	auto *address = is_ipv4 ? reinterpret_cast<sockaddr *>(&v4) : reinterpret_cast<sockaddr *>(&v6);
	socklen_t size = is_ipv4 ? sizeof v4 : sizeof v6;
	Fd fd(socket(address->sa_family, SOCK_STREAM, 0));
	if (bind(fd.get(), address, size) != 0 || listen(fd.get(), SOMAXCONN) != 0 ||
	    getsockname(fd.get(), address, &size) != 0)
		throw std::runtime_error("cannot listen on loopback");
	return {std::move(fd), ntohs(is_ipv4 ? v4.sin_port : v6.sin6_port)};
}

struct Loaded {
	policy::CompiledPolicy compiled;
	std::shared_ptr<const inspection::Rules> rules;
	std::string hosts_index;
	std::uint32_t generation;
};

class Host {
public:
	Host(unsigned thread_count, bool is_quiet)
	    : is_quiet_(is_quiet), engine_(dependencies(), thread_count)
	{
		settings_.allows_loopback = true;
	}

	std::string obey(const std::string &line)
	{
		std::istringstream words(line);
		std::string command, first, second;
		words >> command >> first;
		if (command == "name")
			return add_name(first, words);
		words >> second;
		if (command == "forward")
			return forward(checked(parse_endpoint(first)));
		if (command == "explicit")
			return listen_explicitly();
		if (command == "probe")
			return probe(checked(parse_endpoint(first)), second);
		if (command == "counters")
			return counters();
		if (command == "set")
			set(first, second);
		else if (command == "configure")
			checked(engine_.configure(settings_));
		else if (command == "policy")
			load(first);
		else if (command == "secret") // its value and its host
			engine_.set_secrets({{"api", {first, {second}}}});
		else if (command == "grants")
			has_grants_ = first == "on";
		else if (command == "advance")
			advanced_s_ += std::stoi(first);
		else
			throw std::runtime_error("unknown command");
		return "ok";
	}

private:
	proxy::Dependencies dependencies()
	{
		return {[this](const auto &connection, bool is_granted) {
				return select(connection, is_granted);
			},
			[this] { return generation_.load(); },
			[this](const proxy::Report &each) { report(each); },
			[this](const proxy::Lookup &lookup, const auto &done) { done(resolve(lookup.name)); },
			[this] {
				clock_read_count_++;
				return std::chrono::steady_clock::now() +
				       std::chrono::seconds(advanced_s_.load());
			}};
	}

	std::shared_ptr<const Loaded> loaded()
	{
		const std::scoped_lock lock(mutex_);
		return loaded_;
	}

	inspection::Selection select(const inspection::Connection &connection, bool is_granted)
	{
		const auto current = loaded();
		const policy::CompiledPolicy &compiled = current->compiled;
		const auto covering = hosts::find(current->hosts_index, connection.name);
		const auto applies = [&](const nw_decision &decision) {
			const bool denies = (decision.flags & NW_DECISION_DENIES_NAME) != 0;
			const auto set = std::uint32_t{decision.group} << 16 | decision.grant_set;
			if (connection.name.empty())
				return has_grants_ && !denies;
			return (denies || is_granted || has_grants_) &&
			       std::ranges::count(covering, set) != 0;
		};
		return {current->rules, connection,
			policy::reachable_decisions({compiled.nodes(), compiled.decisions(), compiled.root()},
						    connection.packet),
			applies, current->generation};
	}

	void report(const proxy::Report &report)
	{
		if ((is_quiet_ || report.is_repeated) && report.verdict.reason == inspection::Reason::none)
			return;
		const auto current = loaded();
		print(boost::json::serialize(boost::json::object{
			{"allowed", report.verdict.step == inspection::Verdict::Step::allow},
			{"reason", inspection::row_of(report.verdict.reason).name},
			{"rule", current ? current->rules->name_of(report.verdict.decision) : ""},
			{"detail", report.verdict.detail},
			{"name", report.connection.name},
			{"method", report.method},
			{"path", report.path}}));
	}

	proxy::Resolution resolve(const std::string &name)
	{
		const std::scoped_lock lock(mutex_);
		if (!names_.contains(name))
			return {.problem = text(name, " does not exist"), .is_allowed = true};
		if (names_[name].empty())
			return {.denial = nw_decision{.group = NW_NO_GROUP, .rule = NW_NO_RULE}};
		return {names_[name]};
	}

	std::string add_name(const std::string &name, std::istream &addresses)
	{
		const std::scoped_lock lock(mutex_);
		names_[name].clear();
		for (std::string each; addresses >> each;)
			names_[name].push_back(checked(parse_address(each)));
		return "ok";
	}

	void set(const std::string &key, const std::string &value)
	{
		if (key == "ca_chain")
			settings_.ca_chain_pem = content_of(value);
		else if (key == "ca_key")
			settings_.ca_key_pem = content_of(value);
		else if (key == "upstream_ca")
			settings_.upstream_ca_pem = {content_of(value)};
		else if (key == "verifies_upstream")
			settings_.verifies_upstream = value == "True";
		else if (key == "answers_forbidden")
			settings_.answers_forbidden = value == "True";
		else if (key == "allows_loopback")
			settings_.allows_loopback = value == "True";
		else if (key == "egress_device")
			settings_.egress_device = value;
		else if (key == "source_ipv4")
			settings_.source_ipv4 = checked(parse_address(value));
		else if (key == "own_address")
			settings_.own_addresses = {checked(parse_address(value))};
		else if (key == "client_connection_limit_count")
			settings_.client_connection_limit_count = std::stoul(value);
		else if (key == "buffer_limit_bytes")
			settings_.buffer_limit_bytes = std::stoul(value);
		else
			throw std::runtime_error("unknown key");
	}

	void load(const std::string &path)
	{
		const std::string document = content_of(path);
		const model::Policy parsed = checked(policy::parse(document, policy::syntax_of(document)));
		const policy::Surroundings clients{{{ipv4_loopback, 32}, checked(parse_network("::1/128"))}};
		auto made = std::make_shared<const Loaded>(
			Loaded{checked(policy::compile(parsed, clients, {})),
			       checked(inspection::Rules::of_image(policy::tls_image_of(parsed))),
			       policy::hosts_index_of(parsed), generation_ + 1});
		const std::scoped_lock lock(mutex_);
		loaded_ = std::move(made);
		generation_++;
	}

	std::string forward(const Endpoint &destination)
	{
		auto [listener, port] = listen_on_loopback(destination.address.is_ipv4());
		acceptors_.emplace_back([this, destination,
					 fd = std::move(listener)](const std::stop_token &stop) {
			const std::stop_callback interrupt(stop, [&fd] { shutdown(fd.get(), SHUT_RD); });
			while (Fd client{accept(fd.get(), nullptr, nullptr)})
				engine_.serve(std::move(client), destination);
		});
		return text(port);
	}

	std::string listen_explicitly()
	{
		auto [listener, port] = listen_on_loopback(true);
		std::vector<Fd> listeners;
		listeners.push_back(std::move(listener));
		engine_.listen(proxy::ListenerKind::explicit_proxy, std::move(listeners));
		return text(port);
	}

	std::string probe(const Endpoint &server, const std::string &name)
	{
		const auto answer = std::make_shared<std::promise<std::string>>();
		engine_.probe({{ipv4_loopback, server.address, IPPROTO_TCP, 1, server.port},
			       inspection::Protocol::tls,
			       name},
			      [answer](const auto &found) {
				      answer->set_value(found ? found->fingerprint_sha256 : "failed");
			      });
		return answer->get_future().get();
	}

	[[nodiscard]] std::string counters() const
	{
		const proxy::Counters now = engine_.counters();
		return boost::json::serialize(boost::json::object{{"open_connections", now.open_connections},
								  {"intercepted", now.intercepted},
								  {"relayed", now.relayed},
								  {"plain_http", now.plain_http},
								  {"allowed_requests", now.allowed_requests},
								  {"denied_requests", now.denied_requests},
								  {"bytes_to_clients", now.bytes_to_clients},
								  {"leaves_made", now.leaves_made},
								  {"probes", now.probes},
								  {"clock_reads", clock_read_count_.load()}});
	}

	const bool is_quiet_;
	proxy::Settings settings_;
	std::atomic<std::uint32_t> generation_ = 0;
	std::atomic<int> advanced_s_ = 0, clock_read_count_ = 0;
	std::atomic<bool> has_grants_ = true;
	std::mutex mutex_; // for the next two
	std::shared_ptr<const Loaded> loaded_;
	std::map<std::string, std::vector<Address>> names_;
	proxy::Engine engine_;
	std::vector<std::jthread> acceptors_; // They call the engine, so they must end first.
};

} // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): a wrong argument may end a test program
int main(int count, char **arguments)
{
	Host host(count > 1 ? static_cast<unsigned>(std::stoul(arguments[1])) : 1, count > 2);
	for (std::string line; std::getline(std::cin, line);) {
		try {
			print("= " + host.obey(line));
		} catch (const std::exception &error) {
			print(text("= error: ", error.what()));
		}
	}
	return 0;
}

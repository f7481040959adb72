// Lists and ends console sessions, and knows the names of users.
#pragma once

#include "api/http/server.h"
#include "controller/component/context.h"
#include "features/users/login_records.h"

namespace neuwerk::daemon {

class ClusterNode;
class FabricNode;

// Its own functions are safe from every thread of the API.
class Users final : public Component {
public:
	using Dependencies = Needs<ClusterNode, FabricNode>;

	Users(Context &context, ClusterNode &cluster, FabricNode &fabric)
	    : context_(context), cluster_(cluster), fabric_(fabric)
	{
	}
	Result<> start(Phase phase) override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	// Takes all routes, to follow logouts and the removal of providers.
	void watch_requests(api::Routes &routes, const api::Authenticate &authenticate);

	void on_login(const identity::Subject &subject, const std::string &peer);
	void set_name(const std::string &sub, const std::string &name);
	// Returns the name of a single sign-on user or a service account, or else `sub`.
	[[nodiscard]] std::string name_of(const std::string &sub) const;

private:
	void save(const std::string &key, std::string value);
	[[nodiscard]] api::Response list_sessions(const api::Services &services) const;
	[[nodiscard]] api::Response end_session(const state::Store &store, const api::Call &call);
	[[nodiscard]] api::Response end_provider_sessions(const api::Call &call, api::Response response);

	Context &context_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	const std::shared_ptr<LoginRecords> records_ = std::make_shared<LoginRecords>();
};

} // namespace neuwerk::daemon

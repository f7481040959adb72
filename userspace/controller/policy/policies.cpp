// Reads from the repository on the caller's thread, and runs writes on the writer thread.
#include "controller/policy/policies.h"

#include "base/heap.h"
#include "api/handling/services.h"
#include "controller/policy/interpretation.h"
#include "policy/conversion.h"

#include <boost/json.hpp>

#include <utility>

namespace neuwerk::daemon {

Policies::Policies(EventLoop &loop, PolicyController &controller)
    : loop_(loop), controller_(controller), writer_(loop)
{
}

void Policies::open(const PolicyRepository &repository)
{
	repository_ = &repository;
}

Result<const PolicyRepository *> Policies::repository() const
{
	if (const PolicyRepository *opened = repository_)
		return opened;
	if (is_of_data_plane_)
		return fail(ErrorKind::not_found,
			    "a data plane has no history of the policy: ask the control plane");
	return fail(ErrorKind::unavailable, "the policy records are not open yet: starting");
}

Result<PolicyRecord> Policies::policy()
{
	if (is_of_data_plane_)
		return loop_.call([&]() -> Result<PolicyRecord> { return controller_.current_record(); });
	const auto records = NW_TRY(repository());
	auto state = NW_TRY(records->read());
	return std::move(state.record);
}

Result<std::vector<PolicyRecord>> Policies::policy_history()
{
	const auto records = repository();
	return records ? (*records)->history() : std::unexpected(records.error());
}

Result<PolicyRecord> Policies::policy_at(std::uint64_t revision)
{
	const auto records = repository();
	return records ? (*records)->at(revision) : std::unexpected(records.error());
}

Result<PolicyReview> Policies::validate_policy(const std::string &document, bool is_yaml, bool is_by_hand)
{
	const policy::Syntax syntax = is_yaml ? policy::Syntax::yaml : policy::Syntax::json;
	return loop_.call([&] { return controller_.validate(document, syntax, is_by_hand); });
}

Result<std::string> Policies::with_defaults(std::string document)
{
	const auto config =
		NW_TRY(loop_.call([&]() -> Result<PolicyConfig> { return controller_.config().policy; }));
	const PolicyRepository *records = repository_;
	const PolicyRecord current =
		records ? records->head().value_or(PolicyState()).record : PolicyRecord();
	if (!config.default_allow && config.binds_strictly && !current.has_conversions &&
	    current.language == policy::language_version)
		return document;
	const policy::Terms terms{.default_if_absent =
					  config.default_allow ? model::Action::allow : model::Action::deny,
				  .writer = policy::Writer::record,
				  .binds_strictly = config.binds_strictly};
	return interpret(document, policy::syntax_of(document), terms, current, records)
		.transform([](Interpreted &&accepted) { return std::move(accepted.stored); });
}

template <typename Task>
auto Policies::change(const Task &task) -> decltype(task())
{
	if (is_of_data_plane_)
		return fail(ErrorKind::forbidden, api::ask_the_control_plane);
	return writer_.call(task);
}

Result<PolicyWritten> Policies::counted(Result<PolicyWritten> written)
{
	written ? accepted_count_++ : refused_count_++;
	if (written && !written->unchanged && warn_) {
		const std::vector<std::string> more = warn_();
		written->warnings.insert(written->warnings.begin(), more.begin(), more.end());
	}
	return written;
}

Result<PolicyWritten> Policies::write_policy(const PolicyWrite &write)
{
	return counted(change([&]() -> Result<PolicyWritten> {
		const auto warnings = NW_TRY(review_ ? review_(write) : std::vector<std::string>());
		auto written = controller_.write(write);
		if (written && !written->unchanged)
			written->warnings.insert(written->warnings.begin(), warnings.begin(), warnings.end());
		return written;
	}));
}

Result<PolicyWritten> Policies::roll_back_policy(std::uint64_t revision, const std::string &author,
						 const std::string &message, const std::string &request)
{
	return counted(change([&] { return controller_.roll_back(revision, author, message, request); }));
}

Result<> Policies::confirm_policy(const std::string &author, const std::string &request)
{
	return change([&] { return controller_.confirm(author, request); });
}

Result<> Policies::reset_policy(const std::string &id, const std::string &author, const std::string &request)
{
	return change([&] { return controller_.reset(id, author, request); });
}

std::string Policies::policy_status()
{
	const auto status = loop_.call([&]() -> Result<PolicyStatus> { return controller_.status(); });
	return status ? to_json(*status)
		      : boost::json::serialize(boost::json::object{{"error", status.error().what}});
}

// Retries run on the control thread, so that a blocked write does not delay an activation.
void Policies::tick()
{
	controller_.retry();
	if (!(controller_.needs_tick() || is_trim_scheduled()) || std::exchange(is_tick_queued_, true))
		return;
	writer_.post([this] {
		is_tick_queued_ = false;
		controller_.tick();
	});
}

} // namespace neuwerk::daemon

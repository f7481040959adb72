// Owns the components of neuwerkd, starts them by phase and stops them in reverse order.
#pragma once

#include "controller/component/component.h"

#include <memory>
#include <mutex>
#include <span>
#include <tuple>

namespace neuwerk::daemon {

class Registry {
public:
	Registry() = default;
	Registry(const Registry &) = delete;
	Registry &operator=(const Registry &) = delete;
	~Registry(); // stops all components, then destroys them in reverse order

	// Constructs the components in this order. A dependency that is not listed before its user is a
	// compile error. Call it once.
	template <typename... Components>
	std::tuple<Components &...> create(auto &context)
	{
		return create_after<Components...>(std::tuple<>(), context);
	}

	// Runs the phases up to `last` that have not run. It returns at the first error, and the next call
	// resumes with the component that failed. Fails with unavailable after stop().
	[[nodiscard]] Result<> start(Phase last);
	void drain();
	// Stops each component whose start has begun. Safe from every thread, but not during start().
	void stop();

	// Calls `activate` inside the hooks of all components. The first component is the outermost.
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) const;

	// Calls a function of every component in order, for example each(&Component::add_checks, checks).
	void each(auto function, auto &...arguments) const
	{
		for (const auto &component : components_)
			std::invoke(function, *component, arguments...);
	}

private:
	template <typename First, typename... Rest, typename... Earlier>
	auto create_after(std::tuple<Earlier &...> earlier, auto &context)
	{
		auto component = [&]<typename... Needed>(Needs<Needed...>) {
			static_assert((is_one_of<Needed, Earlier...> && ...),
				      "list a component after its dependencies");
			return std::make_unique<First>(context, std::get<Needed &>(earlier)...);
		}(typename First::Dependencies());
		const auto all = std::tuple_cat(earlier, std::tie(*component));
		components_.push_back(std::move(component));
		if constexpr (sizeof...(Rest) == 0)
			return all;
		else
			return create_after<Rest...>(all, context);
	}
	template <typename Type, typename... List>
	static constexpr bool is_one_of = (std::is_same_v<Type, List> || ...);

	std::vector<std::unique_ptr<Component>> components_;
	std::size_t step_count_ = 0;  // successful calls of Component::start
	std::size_t begun_count_ = 0; // components that need a stop
	std::mutex stop_mutex_;
	bool is_stopped_ = false;
};

} // namespace neuwerk::daemon

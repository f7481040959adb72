// Tests how lists and watch events become the lines of a scope.
#include "features/kubernetes/object_table.h"

#include <doctest/doctest.h>

namespace neuwerk::kubernetes {

namespace {

std::string pod(std::string_view name, std::string_view status, std::string_view spec = "{}")
{
	return text(R"({"metadata":{"name":")", name,
		    R"(","resourceVersion":"9","labels":{"b":"2","a":"1"}},"spec":)", spec, R"(,"status":)",
		    status, '}');
}

std::string event(std::string_view type, std::string_view object)
{
	return text(R"({"type":")", type, R"(","object":)", object, "}\n");
}

std::set<std::string> lines_in(ObjectTable &table)
{
	std::set<std::string> all;
	const sets::SharedList list = table.take_list();
	REQUIRE(list);
	for (const sets::Part &part : list->parts)
		for (const std::string_view line : part.lines())
			all.emplace(line);
	return all;
}

constexpr std::string_view running = R"({"podIP":"10.0.0.5","podIPs":[{"ip":"10.0.0.5"},{"ip":"FD00::5"}]})";

} // namespace

TEST_CASE("a list has the addresses of running pods with their own network")
{
	ObjectTable table;
	const auto next = table.add_page(
		text(R"({"kind":"PodList","metadata":{"resourceVersion":"5","continue":"more"},"items":[)",
		     pod("web", running), ',', pod("pending", "{}"), ',',
		     pod("done", R"({"phase":"Failed","podIP":"10.0.0.6"})"), ',',
		     pod("host", R"({"podIP":"10.0.0.7"})", R"({"hostNetwork":true})"), "]}"));
	CHECK(next.value() == "more");
	CHECK(table.resource_version() == "5");
	CHECK(lines_in(table) ==
	      std::set<std::string>{"10.0.0.5\tweb\t,a=1,b=2,", "fd00::5\tweb\t,a=1,b=2,"});
	CHECK_FALSE(table.take_list());
	for (const char *page : {"<html>", "{}", R"({"items":[)"})
		CHECK_FALSE(table.add_page(page));
}

TEST_CASE("events may arrive byte by byte, and a deletion leaves another pod with the same address")
{
	ObjectTable table;
	const std::string address = R"({"podIP":"10.0.0.5"})";
	for (const char byte : event("ADDED", pod("old", address)) + event("ADDED", pod("new", address)) +
				       event("DELETED", pod("old", address)) +
				       event("BOOKMARK", R"({"metadata":{"resourceVersion":"12"}})"))
		REQUIRE(table.add_events({&byte, 1}));
	CHECK(lines_in(table) == std::set<std::string>{"10.0.0.5\tnew\t,a=1,b=2,"});
	CHECK(table.resource_version() == "12");
}

TEST_CASE("an error event tells an old version from a failure")
{
	CHECK(ObjectTable().add_events(event("ERROR", R"({"code":410,"message":"too old"})")).error().kind ==
	      ErrorKind::conflict);
	CHECK(ObjectTable().add_events(event("ERROR", R"({"code":500})")).error().kind ==
	      ErrorKind::unavailable);
	CHECK_FALSE(ObjectTable().add_events(std::string(ObjectTable::event_limit_bytes + 1, ' ')));
}

} // namespace neuwerk::kubernetes

# The management API: its routes and their description.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
foreach(room http handling members certificates integrations)
	add_subdirectory(${room})
endforeach()
nw_room(api LINK nw_policy nw_integrations nw_certificates Boost::json)
nw_threads(api_test)

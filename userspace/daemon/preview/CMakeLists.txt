# Reports on policies that are not applied.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(preview LINK nw_control Boost::json)

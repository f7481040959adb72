# The engine of neuwerk-proxy. Only loop.cpp sees Asio.
find_package(OpenSSL REQUIRED)
nw_room(proxy LINK nw_proxy_protocols OpenSSL::SSL)
file(GLOB folders CONFIGURE_DEPENDS */CMakeLists.txt)
foreach(folder ${folders})
	get_filename_component(folder ${folder} DIRECTORY)
	add_subdirectory(${folder})
endforeach()

# Runs inside `cmake --install`: installs NW_FILES below NW_DESTINATION with the paths of this installation.
#
# The files contain paths such as /usr/sbin/neuwerkd. NW_PLACES gives each directory, relative to the prefix or absolute;
# DESTDIR is no part of a path that is read later.
string(REGEX REPLACE "(.)/+$" "\\1" prefix "${CMAKE_INSTALL_PREFIX}")
string(REGEX REPLACE "/+$" "" NW_DESTINATION "${NW_DESTINATION}")
foreach(file ${NW_FILES})
	file(READ ${file} text)
	foreach(place ${NW_PLACES})
		string(REGEX MATCH "^([^=]+)=(.+)$" place "${place}")
		set(where "${CMAKE_MATCH_2}")
		cmake_path(ABSOLUTE_PATH where BASE_DIRECTORY "${prefix}" NORMALIZE)
		if(CMAKE_MATCH_1 STREQUAL "share/doc/neuwerk")
			string(REPLACE "/usr/${CMAKE_MATCH_1}" "@NW_AT@${where}" text "${text}")
		else()
			string(REPLACE "/usr/${CMAKE_MATCH_1}/neuwerk" "@NW_AT@${where}/neuwerk" text "${text}")
		endif()
	endforeach()
	string(REPLACE "@NW_AT@" "" text "${text}")
	get_filename_component(name ${file} NAME)
	file(WRITE ${NW_STAGE}/${name} "${text}")
	file(INSTALL DESTINATION "${prefix}/${NW_DESTINATION}" TYPE FILE FILES ${NW_STAGE}/${name})
endforeach()

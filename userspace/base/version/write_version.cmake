# Writes OUTPUT with RELEASE and the commit of the working directory. An unchanged file keeps its modification time.
set(version ${RELEASE})
set(ENV{TZ} UTC)
# With --git-dir, git also reads the checkout of another user, and no repository above a source archive.
set(git git --git-dir=.git --no-optional-locks)
execute_process(COMMAND ${git} log -1 --no-show-signature --abbrev=8 --date=format-local:%Y%m%d%H%M%S --format=%cd.g%h
	OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(commit)
	string(APPEND version +${commit})
	execute_process(COMMAND ${git} status --porcelain --untracked-files=no OUTPUT_VARIABLE changes)
	if(changes)
		string(APPEND version .dirty)
	endif()
endif()
file(CONFIGURE OUTPUT ${OUTPUT} @ONLY CONTENT [[
#include "base/version/version.h"
const char *const neuwerk::build_version = "@version@";
]])

# write_deprecated_headers.cmake - writes the headers of deprecated_headers.txt into a folder:
# cmake -DSOURCE=FOLDER -DHEADERS=FOLDER [-DONLY_GENERATED=ON] -P write_deprecated_headers.cmake
#
# Unless ONLY_GENERATED is set, the internal headers that these headers include are copied too. A header in cmake/frozen
# takes precedence over the product's header with the same path.

cmake_policy(VERSION 3.25)
file(STRINGS ${SOURCE}/cmake/deprecated_headers.txt rows REGEX "^[a-z]")
set(pending "")
if(NOT ONLY_GENERATED)
    set(destdir "$ENV{DESTDIR}")
endif()
foreach(row IN LISTS rows)
    string(REPLACE " " ";" paths "${row}")
    list(POP_FRONT paths header)
    if(paths)
        list(APPEND pending ${paths})
        list(TRANSFORM paths REPLACE "(.+)" "#include <\\1>\n")
        list(JOIN paths "" includes)
        # file(INSTALL) honours DESTDIR by itself, but file(CONFIGURE) does not.
        file(CONFIGURE OUTPUT ${destdir}${HEADERS}/${header} @ONLY
            CONTENT "/* This path is deprecated. New programs should include <ghostnet/ghostnet.h>. */\n@includes@")
    else()
        list(APPEND pending ${header})
    endif()
endforeach()

set(copied "")
while(pending AND NOT ONLY_GENERATED)
    list(POP_FRONT pending header)
    if(NOT header IN_LIST copied AND NOT header MATCHES "^ghostnet/")
        list(APPEND copied ${header})
        get_filename_component(folder ${header} DIRECTORY)
        set(original ${SOURCE}/cmake/frozen/${header})
        if(NOT EXISTS ${original})
            set(original ${SOURCE}/${header})
        endif()
        file(INSTALL ${original} DESTINATION ${HEADERS}/${folder})
        # The copies include each other by relative paths, so that a program's own base/log.h cannot replace ours.
        string(REGEX REPLACE "[^/]+" ".." up ${folder})
        file(READ ${original} text)
        string(REPLACE "\n#include \"" "\n#include \"${up}/" text "${text}")
        file(WRITE ${destdir}${HEADERS}/${header} "${text}")
        file(STRINGS ${original} includes REGEX "^#include \"")
        list(TRANSFORM includes REPLACE "^#include \"([^\"]+)\".*" "\\1")
        list(APPEND pending ${includes})
    endif()
endwhile()

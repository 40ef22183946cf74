# GnReference.cmake - generates and installs the library's man pages. The build fails if a function has no description.

if(NOT GN_INSTALL OR GN_SANITIZE OR GN_COVERAGE) # Instrumented builds are never installed.
    return()
endif()
find_program(Python3_EXECUTABLE python3 HINTS /usr/bin)
if(NOT Python3_EXECUTABLE)
    message(STATUS "python3 was not found, so the library's man pages are not built.")
    return()
endif()

set(reference ${PROJECT_BINARY_DIR}/reference/man3)
file(GLOB inputs CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/ghostnet/*.h)
add_custom_command(OUTPUT ${reference}/libghostnet.3
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${reference}
    COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/library_reference.py --man ${reference}
        $<$<NOT:$<BOOL:${GN_NODE}>>:--without=peer.h>
    DEPENDS ${inputs} ${PROJECT_SOURCE_DIR}/scripts/library_reference.py ${PROJECT_SOURCE_DIR}/scripts/header_parser.py
    COMMENT "Writing the library's man pages"
    VERBATIM COMMAND_EXPAND_LISTS)
add_custom_target(ghostnet_reference ALL DEPENDS ${reference}/libghostnet.3)
add_dependencies(ghostnet_static ghostnet_reference) # Every build that can be installed has the pages.
install(DIRECTORY ${reference} DESTINATION ${CMAKE_INSTALL_MANDIR})

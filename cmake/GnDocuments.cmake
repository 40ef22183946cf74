# GnDocuments.cmake - installs the manual and the files that it links to, in the layout of the source tree.
#
# manual_files.txt lists the files and folders. scripts/tarball.sh reads the same list.

if(NOT GN_PROGRAM OR NOT GN_INSTALL)
    return()
endif()
set(list ${PROJECT_SOURCE_DIR}/cmake/manual_files.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
file(STRINGS ${list} paths)
foreach(path IN LISTS paths)
    get_filename_component(parent ${path} DIRECTORY)
    set(where DESTINATION ${CMAKE_INSTALL_DOCDIR}/${parent} COMPONENT manual)
    if(IS_DIRECTORY ${PROJECT_SOURCE_DIR}/${path})
        install(DIRECTORY ${PROJECT_SOURCE_DIR}/${path} ${where} PATTERN __pycache__ EXCLUDE)
    else()
        install(FILES ${PROJECT_SOURCE_DIR}/${path} ${where})
    endif()
endforeach()
if(TARGET gn_quic_library)
    install(DIRECTORY ${GN_QUIC_SOURCES}/licenses DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT manual)
endif()

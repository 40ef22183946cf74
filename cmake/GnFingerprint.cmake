# GnFingerprint.cmake - generates fingerprint.h, which contains a hash of all source files that affect a simulation.
#
# A plan replays exactly only with the same code. The version number is not enough, because it changes only with a release.
set(folder ${PROJECT_BINARY_DIR}/fingerprint)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/ghostnet/errors.h
    ${PROJECT_SOURCE_DIR}/base/*.[ch] ${PROJECT_SOURCE_DIR}/overlay/*.[ch] ${PROJECT_SOURCE_DIR}/storage/*.[ch]
    ${PROJECT_SOURCE_DIR}/sim/*.[ch] ${PROJECT_SOURCE_DIR}/transport/*.[ch] ${PROJECT_SOURCE_DIR}/rpc/*.[ch]
    ${PROJECT_SOURCE_DIR}/node/*.[ch] ${PROJECT_SOURCE_DIR}/sim/world/*.py ${PROJECT_SOURCE_DIR}/bindings/python/ghostnet/*.py)
add_custom_command(OUTPUT ${folder}/fingerprint.h
    COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DOUT=${folder}/fingerprint.h
        -P ${PROJECT_SOURCE_DIR}/cmake/write_fingerprint.cmake
    DEPENDS ${sources} ${PROJECT_SOURCE_DIR}/cmake/write_fingerprint.cmake
    COMMENT "Hashing the simulated source files"
    VERBATIM)
add_custom_target(gn_fingerprint DEPENDS ${folder}/fingerprint.h)
add_dependencies(gn_cli gn_fingerprint)
# The other files do not get this path, so that a compiler cache can share them between build folders.
set_property(SOURCE ${PROJECT_SOURCE_DIR}/cli/sim/plan.c APPEND PROPERTY INCLUDE_DIRECTORIES ${folder})

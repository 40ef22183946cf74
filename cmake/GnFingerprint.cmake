# GnFingerprint.cmake - fingerprint.h: a hash of all that decides what a simulated run does.
#
# A plan replays to the same event only under the same code. The version does not tell: it stays while we work.
set(folder ${PROJECT_BINARY_DIR}/fingerprint)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/ghostnet/errors.h
    ${PROJECT_SOURCE_DIR}/base/*.[ch] ${PROJECT_SOURCE_DIR}/overlay/*.[ch] ${PROJECT_SOURCE_DIR}/storage/*.[ch]
    ${PROJECT_SOURCE_DIR}/sim/*.[ch] ${PROJECT_SOURCE_DIR}/transport/seal/*.[ch] ${PROJECT_SOURCE_DIR}/transport/quic/*.[ch]
    ${PROJECT_SOURCE_DIR}/transport/link/*.[ch])
add_custom_command(OUTPUT ${folder}/fingerprint.h
    COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DOUT=${folder}/fingerprint.h
        -P ${PROJECT_SOURCE_DIR}/cmake/write_fingerprint.cmake
    DEPENDS ${sources} ${PROJECT_SOURCE_DIR}/cmake/write_fingerprint.cmake
    COMMENT "Hashing what is simulated"
    VERBATIM)
target_sources(gn_cli PRIVATE ${folder}/fingerprint.h)
target_include_directories(gn_cli PRIVATE ${folder})

# GnDashboard.cmake - embeds the files of rpc/dashboard in the library gn_rpc, unless GN_DASHBOARD is OFF.
set(files "")
if(GN_DASHBOARD)
    file(GLOB files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/rpc/dashboard/*)
endif()
list(JOIN files "," joined)
set(assets ${PROJECT_BINARY_DIR}/dashboard.c)
add_custom_command(OUTPUT ${assets}
    COMMAND ${CMAKE_COMMAND} -DOUT=${assets} -DFILES=${joined} -P ${PROJECT_SOURCE_DIR}/cmake/write_assets.cmake
    DEPENDS ${files} ${PROJECT_SOURCE_DIR}/cmake/write_assets.cmake
    COMMENT "Embedding the dashboard" VERBATIM)
target_sources(gn_rpc PRIVATE ${assets})

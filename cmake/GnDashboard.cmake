# GnDashboard.cmake - embeds the files of rpc/dashboard in the library gn_rpc, unless GN_DASHBOARD is OFF.

# Adds the source file `name` to `target`. That file defines the array `symbol` (rpc/routes/asset.h) with the files that
# match `pattern`, which may be empty.
function(gn_embed_assets target symbol name pattern)
    set(files "")
    if(pattern)
        file(GLOB files CONFIGURE_DEPENDS ${pattern})
    endif()
    list(JOIN files "," joined)
    set(assets ${PROJECT_BINARY_DIR}/${name})
    add_custom_command(OUTPUT ${assets}
        COMMAND ${CMAKE_COMMAND} -DOUT=${assets} -DSYMBOL=${symbol} -DFILES=${joined}
                -P ${PROJECT_SOURCE_DIR}/cmake/write_assets.cmake
        DEPENDS ${files} ${PROJECT_SOURCE_DIR}/cmake/write_assets.cmake
        COMMENT "Embedding ${symbol}" VERBATIM)
    target_sources(${target} PRIVATE ${assets})
endfunction()

set(dashboard_files "")
if(GN_DASHBOARD)
    set(dashboard_files ${PROJECT_SOURCE_DIR}/rpc/dashboard/*)
endif()
gn_embed_assets(gn_rpc gn_rpc_assets dashboard.c "${dashboard_files}")

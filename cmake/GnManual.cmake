# GnManual.cmake - generates the man pages and shell completions by running the program, which prints them.
#
# Instrumented builds skip this step because they are never installed. Cross builds skip it because they cannot run the program.

if(NOT GN_PROGRAM OR GN_SANITIZE OR GN_COVERAGE OR GN_FUZZ OR CMAKE_CROSSCOMPILING)
    return()
endif()
set(manual ${PROJECT_BINARY_DIR}/manual)
add_custom_command(OUTPUT ${manual}/made
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:ghostnet> -DFOLDER=${manual}
        -P ${PROJECT_SOURCE_DIR}/cmake/write_manual.cmake
    DEPENDS ghostnet ${PROJECT_SOURCE_DIR}/cmake/write_manual.cmake
    COMMENT "Writing man pages and shell completions"
    VERBATIM)
add_custom_target(ghostnet_manual ALL DEPENDS ${manual}/made)
if(GN_INSTALL)
    install(DIRECTORY ${manual}/man1 ${manual}/man5 DESTINATION ${CMAKE_INSTALL_MANDIR})
    install(FILES ${manual}/completion DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME ghostnet)
    install(FILES ${manual}/completion.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions RENAME _ghostnet)
    install(FILES ${manual}/completion.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d
            RENAME ghostnet.fish)
endif()

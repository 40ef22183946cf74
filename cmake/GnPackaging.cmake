# GnPackaging.cmake - installs the systemd units, with the program's install path filled in, and the service's sysusers file.

if(NOT GN_PROGRAM OR NOT GN_INSTALL)
    return()
endif()
set(packaging ${PROJECT_SOURCE_DIR}/packaging/systemd)
set(units ${PROJECT_BINARY_DIR}/units)
set(write_units "foreach(unit ghostnet.service ghostnet.user.service)
    configure_file(\"${packaging}/\${unit}.in\" \"${units}/\${unit}\" @ONLY)
endforeach()")
cmake_language(EVAL CODE "${write_units}") # debian/rules uses the units before the installation.
# `cmake --install --prefix` can change the program's path.
install(CODE "get_filename_component(prefix \"\${CMAKE_INSTALL_PREFIX}/\" ABSOLUTE)
    get_filename_component(CMAKE_INSTALL_FULL_BINDIR \"${CMAKE_INSTALL_BINDIR}\" ABSOLUTE BASE_DIR \"\${prefix}\")
    ${write_units}")
install(FILES ${units}/ghostnet.service DESTINATION lib/systemd/system)
install(FILES ${units}/ghostnet.user.service DESTINATION lib/systemd/user RENAME ghostnet.service)
install(FILES ${packaging}/ghostnet.sysusers DESTINATION lib/sysusers.d RENAME ghostnet.conf)

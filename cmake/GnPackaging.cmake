# GnPackaging.cmake - installs the systemd units, with the program's install path filled in, and the service's sysusers file.

if(NOT GN_PROGRAM OR NOT GN_INSTALL)
    return()
endif()
set(packaging ${PROJECT_SOURCE_DIR}/packaging/systemd)
set(units ${PROJECT_BINARY_DIR}/units)
configure_file(${packaging}/ghostnet.service.in ${units}/ghostnet.service @ONLY)
configure_file(${packaging}/ghostnet.user.service.in ${units}/ghostnet.user.service @ONLY)
install(FILES ${units}/ghostnet.service DESTINATION lib/systemd/system)
install(FILES ${units}/ghostnet.user.service DESTINATION lib/systemd/user RENAME ghostnet.service)
install(FILES ${packaging}/ghostnet.sysusers DESTINATION lib/sysusers.d RENAME ghostnet.conf)

# What `cmake --install` puts where, and the Debian package with the same files.

install(TARGETS leveret leveretctl RUNTIME DESTINATION bin)
# The name that Debian wants.
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/leveret RENAME copyright)
# RE2 is linked statically, and its licence asks for this notice.
install(FILES /usr/share/doc/libre2-dev/copyright DESTINATION share/doc/leveret RENAME copyright.re2 OPTIONAL)
install(FILES ${PROJECT_SOURCE_DIR}/config/leveret.example.yaml
        DESTINATION share/doc/leveret/examples)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION share/doc/leveret)
install(FILES completion.bash DESTINATION share/bash-completion/completions RENAME leveretctl)
install(PROGRAMS ../tools/test-certificates.sh DESTINATION share/doc/leveret/examples)
foreach(page leveret.1 leveretctl.1)
  configure_file(${page} ${page} COPYONLY)
  execute_process(COMMAND gzip -9nkf ${CMAKE_CURRENT_BINARY_DIR}/${page} COMMAND_ERROR_IS_FATAL ANY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${page}.gz DESTINATION share/man/man1)
endforeach()
# Only an installation knows its prefix: `cmake --install --prefix` and cpack have their own.
install(CODE "set(packaging \"${CMAKE_CURRENT_SOURCE_DIR}\")")
install(SCRIPT install_service.cmake)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME leveret)
set(CPACK_PACKAGE_CONTACT "Leveret <root@localhost>"
    CACHE STRING "Name and address of whoever answers for the package")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "message broker for AMQP, MQTT and STOMP")
set(CPACK_PACKAGE_DESCRIPTION
"Clients written for RabbitMQ connect to it unchanged. It is one program that is
configured with a YAML file. Persistent messages survive crashes and power
failures.")
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
# The linked libraries are added to it. The broker loads libcurl and libldap at run time.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, libcurl4t64 | libcurl4 (>= 7.85), libldap2 | libldap-2.5-0")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
    ${CMAKE_CURRENT_SOURCE_DIR}/debian/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst
    ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm ${CMAKE_CURRENT_SOURCE_DIR}/debian/postrm)
include(CPack)

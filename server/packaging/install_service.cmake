# Installs the configuration and the systemd unit of the service, which name each other's places.
# Takes `packaging`, the directory of this file, beside what every installation has.

set(prefix ${CMAKE_INSTALL_PREFIX})
# As the GNU coding standards and Debian have it.
if(prefix STREQUAL "/usr")
  set(configuration /etc/leveret)
else()
  set(configuration ${prefix}/etc/leveret)
endif()

configure_file(${packaging}/leveret.service
               "$ENV{DESTDIR}${prefix}/lib/systemd/system/leveret.service" @ONLY)
# Nobody's settings are lost when a newer version is installed over this one.
if(NOT EXISTS "$ENV{DESTDIR}${configuration}/leveret.yaml")
  configure_file(${packaging}/leveret.yaml "$ENV{DESTDIR}${configuration}/leveret.yaml" @ONLY)
endif()

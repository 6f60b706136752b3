# What `cmake --install` installs, by component:
#   libraries   torc::membership and torc::placement, their headers, and the files for find_package(torc)
#   programs    torcd and torc, and the compiler's C++ runtime for them in lib/torc
#   tools       torc-certs, the man pages, the manual, the alert rules, the dashboard and the manifest
#   setup       torc-setup; only when it is named, since it needs the user and the settings of the Debian package
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME libraries)
# A folder of their own, so that "placement/claim.h" is the same name as in the tree.
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/torc)
foreach(folder membership placement)
  install(TARGETS torc_${folder} torc_${folder}_proto EXPORT torcTargets INCLUDES DESTINATION ${headers})
  install(DIRECTORY ${folder} ${PROJECT_BINARY_DIR}/gen/${folder} DESTINATION ${headers} FILES_MATCHING PATTERN *.h)
endforeach()
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/torc)
install(EXPORT torcTargets NAMESPACE torc:: DESTINATION ${package})
write_basic_package_version_file(torcConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES scripts/cmake/runtime.cmake scripts/cmake/torcConfig.cmake ${PROJECT_BINARY_DIR}/torcConfigVersion.cmake
        DESTINATION ${package})

if(NOT TORC_PROGRAMS)
  return()
endif()

# install_manual(NAME SECTION PROGRAM WORDS SEE OPTION...): the page is made while installing, from what PROGRAM says with
# --help, so that a build runs none of its programs. The options are those of install().
function(install_manual name section program words see)
  install(CODE "
    set(page \"${CMAKE_INSTALL_MANDIR}/man${section}/${name}.${section}\")
    get_filename_component(page \"\${page}\" ABSOLUTE BASE_DIR \"\${CMAKE_INSTALL_PREFIX}\")
    message(STATUS \"Installing: \$ENV{DESTDIR}\${page}\")
    execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/scripts/cmake/manual\" ${name} ${section} \"${program}\" \"${words}\" \"${see}\"
                            \"$<TARGET_FILE:torc>\"
                    OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    file(WRITE \"\$ENV{DESTDIR}\${page}\" \"\${text}\")
    file(CHMOD \"\$ENV{DESTDIR}\${page}\" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${page}\")" ${ARGN})
endfunction()

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME programs)
set(private lib/torc)
file(RELATIVE_PATH run_path ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_PREFIX}/${private})
set(run_path $ORIGIN/${run_path} ${CMAKE_INSTALL_RPATH})
# CMake would replace only its own part of a run path, and leave what the compiler and the link options have added. So
# the programs are linked with room for it, and the whole is set while installing.
set_target_properties(torcd torc PROPERTIES INSTALL_RPATH "${run_path}" INSTALL_RPATH_USE_LINK_PATH ON BUILD_WITH_INSTALL_RPATH ON)
list(JOIN run_path : run_path)
install(TARGETS torcd torc)
install(CODE "
  get_filename_component(programs \"${CMAKE_INSTALL_BINDIR}\" ABSOLUTE BASE_DIR \"\${CMAKE_INSTALL_PREFIX}\")
  foreach(name torcd torc)
    file(RPATH_SET FILE \"\$ENV{DESTDIR}\${programs}/\${name}\" NEW_RPATH [[${run_path}]])
  endforeach()")
foreach(library ${TORC_RUNTIME})
  cmake_path(GET library FILENAME name)
  file(REAL_PATH ${library} library)
  install(FILES ${library} DESTINATION ${private} RENAME ${name})
  install(CODE "
    set(copy \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${private}/${name}\")
    file(RPATH_REMOVE FILE \"\${copy}\")
    execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-unneeded \"\${copy}\" COMMAND_ERROR_IS_FATAL ANY)")
endforeach()

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME tools)
install(PROGRAMS scripts/certs TYPE BIN RENAME torc-certs)
install_manual(torcd 8 $<TARGET_FILE:torcd> "one daemon of a torc cluster" "torc(1), torc-setup(8)")
install_manual(torc 1 $<TARGET_FILE:torc> "talks to a torc cluster" "torcd(8)")
install_manual(torc-certs 8 ${PROJECT_SOURCE_DIR}/scripts/certs "certificates and a key for a torc cluster" "torc-setup(8)")
file(GLOB documents CONFIGURE_DEPENDS docs/*.md CHANGELOG.md)
install(FILES ${documents} TYPE DOC)
# Not with the documents, which small systems leave out.
install(FILES docs/alerts.yml docs/grafana.json docs/kubernetes.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/torc)

install(PROGRAMS scripts/packaging/torc-setup TYPE BIN COMPONENT setup EXCLUDE_FROM_ALL)
install_manual(torc-setup 8 ${PROJECT_SOURCE_DIR}/scripts/packaging/torc-setup "keys, users and settings for a machine of a torc cluster"
               "torcd(8), torc-certs(8)" COMPONENT setup EXCLUDE_FROM_ALL)

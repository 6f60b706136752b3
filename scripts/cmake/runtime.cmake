# The compiler's C++ runtime, which is newer than the system's. It is linked as shared libraries, since the system's C++
# libraries load it too, and a process must have only one.
#   TORC_RUNTIME                its libraries, by the names under which they are loaded
#   TORC_RUNTIME_LINK_OPTIONS   let a program find them there; not every compiler adds such a run path itself
block(PROPAGATE TORC_RUNTIME TORC_RUNTIME_LINK_OPTIONS)
  cmake_policy(VERSION 4.4)  # also in a project that finds an installed torc
  set(TORC_RUNTIME "")
  set(TORC_RUNTIME_LINK_OPTIONS "")
  separate_arguments(flags NATIVE_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
  foreach(name libstdc++.so.6 libgcc_s.so.1)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -print-file-name=${name}
                    OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    # A compiler without such a file of its own prints the bare name.
    if(IS_ABSOLUTE "${path}")
      cmake_path(GET path PARENT_PATH folder)
      file(REAL_PATH ${folder} folder)
      list(APPEND TORC_RUNTIME ${folder}/${name})
      list(APPEND TORC_RUNTIME_LINK_OPTIONS LINKER:-rpath,${folder})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES TORC_RUNTIME_LINK_OPTIONS)
endblock()

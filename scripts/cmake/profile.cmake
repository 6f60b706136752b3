# The two builds of torcd that scripts/packaging/optimize makes in the preset `optimized`. With TORC_PROFILE=generate the daemon
# counts its branches and calls, and leaves the counts beside its objects. With TORC_PROFILE=use the compiler follows these
# counts, and inlines across units while it links. COLD units stay as they are, since a load hardly runs them.
if(NOT TORC_PROFILE)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "TORC_PROFILE needs GCC.")
endif()

# Counts belong to the paths of their sources, which ccache would rewrite in only one of the two builds.
unset(CMAKE_CXX_COMPILER_LAUNCHER)

if(TORC_PROFILE STREQUAL generate)
  # The counters are placed before most inlining, so this build can save the time for that.
  set(profile_options -fprofile-generate --param=inline-unit-growth=0)
  add_link_options(-fprofile-generate)
elseif(TORC_PROFILE STREQUAL use)
  # Threads race for the counters, which therefore need correction. Code that the load has not run is optimized as usual,
  # not for size. A unit that torcd does not link has no counts.
  set(profile_options -fprofile-use -fprofile-correction -fprofile-partial-training -Wno-missing-profile -flto)
  # A new version number alone then compiles nothing again. GCC's plugin is made for GNU ld.
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/lto-cache)
  add_link_options(-flto=auto -flto-incremental=${PROJECT_BINARY_DIR}/lto-cache -fuse-ld=bfd)
  set(CMAKE_AR ${CMAKE_CXX_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_CXX_COMPILER_RANLIB})
else()
  message(FATAL_ERROR "TORC_PROFILE is `generate` or `use`, not `${TORC_PROFILE}`.")
endif()

# The profile decides what is hot. GCC would not inline between units with different options.
set(options_HOT -O2 -fno-plt ${profile_options})
set(options_WARM ${options_HOT})
set(options_protobuf ${options_HOT} -DNDEBUG)

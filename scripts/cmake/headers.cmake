# The standard headers and those of Protobuf, precompiled for the units that torc_unit() makes from here on. GCC takes
# them only under the options that they were compiled with, so each level with options of its own has its own.
if(NOT CMAKE_UNITY_BUILD OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  return()
endif()

set(headers algorithm array atomic bit cassert charconv chrono cmath cstdint cstring deque expected filesystem functional
            future map memory mutex numeric optional ranges set span string string_view thread unordered_map utility variant
            vector google/protobuf/generated_message_reflection.h google/protobuf/message.h google/protobuf/repeated_field.h)
list(TRANSFORM headers REPLACE ".+" "<\\0>")
file(CONFIGURE OUTPUT empty.cc CONTENT "")
foreach(level WARM HOT COLD)
  if(level STREQUAL WARM OR options_${level})
    string(TOLOWER torc_${level}_headers target)
    add_library(${target} OBJECT ${PROJECT_BINARY_DIR}/empty.cc)
    torc_unit(${target} ${level})
    target_precompile_headers(${target} PRIVATE ${headers})
    target_link_libraries(${target} PRIVATE protobuf::libprotobuf)
    set(headers_${level} ${target})
  else()
    set(headers_${level} ${headers_WARM})
  endif()
endforeach()

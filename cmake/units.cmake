# With CMAKE_UNITY_BUILD, the sources of a target are compiled in units, so that they share the work on
# headers and templates. The lists of sources say where a unit begins, so a new file shifts no other unit.
#
# tools/test_change names the files that are being edited in edited_sources.txt. Each of them is
# compiled alone, which takes seconds where its unit takes up to a minute.

set(list_of_edited ${PROJECT_BINARY_DIR}/edited_sources.txt)
if(NOT EXISTS ${list_of_edited})
  file(TOUCH ${list_of_edited})
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list_of_edited})
file(STRINGS ${list_of_edited} RMQ_EDITED_SOURCES)

# Adds sources to a target. They form one unit, and the word UNIT among them begins the next.
function(rmq_add_units target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  set(unit 0)
  foreach(source IN LISTS ARGN)
    if(source STREQUAL "UNIT")
      math(EXPR unit "${unit} + 1")
      continue()
    endif()
    target_sources(${target} PRIVATE ${source})
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    if(NOT path IN_LIST RMQ_EDITED_SOURCES)
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
    endif()
  endforeach()
endfunction()

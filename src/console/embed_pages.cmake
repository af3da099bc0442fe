# cmake -DFROM=directory -DSERVED=directory -DESBUILD=program -DTO=file.cc -P embed_pages.cmake
# Copies the pages to SERVED, minifies them there, and writes EmbeddedPages() of pages.h.
file(REMOVE_RECURSE ${SERVED})
file(COPY ${FROM}/ DESTINATION ${SERVED} NO_SOURCE_PERMISSIONS)
if(ESBUILD)
  file(GLOB_RECURSE sources ${FROM}/*.js ${FROM}/*.css)
  execute_process(COMMAND ${ESBUILD} ${sources} --minify --format=esm --charset=utf8 --log-level=warning
                          --outbase=${FROM} --outdir=${SERVED} COMMAND_ERROR_IS_FATAL ANY)
endif()
file(GLOB_RECURSE pages RELATIVE ${FROM} ${FROM}/*)
set(rows "")
foreach(page IN LISTS pages)
  file(READ ${SERVED}/${page} bytes HEX)
  file(SIZE ${SERVED}/${page} size)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND rows "{\"${page}\", {\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${TO} "#include \"console/pages.h\"
std::span<const rmq::console::EmbeddedPage> rmq::console::EmbeddedPages() {
static constexpr EmbeddedPage kPages[] = {\n${rows}};
return kPages;
}\n")

# cmake -DFROM=directory -DTO=file.cc -P embed_pages.cmake: writes EmbeddedPages() of pages.h.
file(GLOB_RECURSE pages RELATIVE ${FROM} ${FROM}/*)
set(rows "")
foreach(page IN LISTS pages)
  file(READ ${FROM}/${page} bytes HEX)
  file(SIZE ${FROM}/${page} size)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND rows "{\"${page}\", {\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${TO} "#include \"console/pages.h\"
std::span<const rmq::console::EmbeddedPage> rmq::console::EmbeddedPages() {
static constexpr EmbeddedPage kPages[] = {\n${rows}};
return kPages;
}\n")

// Pages serves the files of src/console/web: those that the build has put into the program, or
// those of a directory, read at each request. They hold no data, and need no login. One executor.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "http/server.h"

namespace rmq::console {

struct EmbeddedPage {
  std::string_view path;
  std::string_view bytes;
};
// Made by embed_pages.cmake.
std::span<const EmbeddedPage> EmbeddedPages();

class Pages {
 public:
  // An empty `directory`: the embedded ones.
  Pages(runtime::Runtime& runtime, std::string directory)
      : runtime_(runtime), directory_(std::move(directory)) {}

  http::Response Serve(Context& ctx, const http::Request& request);

 private:
  struct Page {
    std::string plain;
    std::string gzipped;  // empty: that has failed
    std::string etag;
  };
  static Page Prepare(std::string_view bytes);
  std::optional<Page> Find(Context& ctx, const std::string& path);

  runtime::Runtime& runtime_;
  const std::string directory_;
  std::map<std::string, Page> prepared_;
};

}  // namespace rmq::console

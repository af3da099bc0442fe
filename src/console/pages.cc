#include "console/pages.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash.h"
#include "http/accept_encoding.h"
#include "http/gzip.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

constexpr uint64_t kMostPageBytes = 16 << 20;

// Empty for a file that is not served.
std::string_view ContentTypeOf(std::string_view path) {
  if (path.ends_with(".html")) return "text/html; charset=utf-8";
  if (path.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (path.ends_with(".css")) return "text/css; charset=utf-8";
  return path.ends_with(".svg") ? "image/svg+xml" : "";
}

}  // namespace

Pages::Page Pages::Prepare(std::string_view bytes) {
  return {std::string(bytes), http::Gzip(bytes, http::GzipFor::kSize).value_or(""),
          fmt::format("W/\"{:x}\"", StableHash(bytes))};
}

std::optional<Pages::Page> Pages::Find(Context& ctx, const std::string& path) {
  if (!directory_.empty()) {
    if (path.contains("..") || path.contains('\0')) return std::nullopt;
    const auto bytes =
        runtime::ReadWholeFile(ctx, runtime_.files(), directory_ + "/" + path, kMostPageBytes);
    return bytes.has_value() ? std::optional(Prepare(*bytes)) : std::nullopt;
  }
  const auto all = EmbeddedPages();
  const auto embedded = std::ranges::find(all, path, &EmbeddedPage::path);
  if (embedded == all.end()) return std::nullopt;
  const auto [entry, is_new] = prepared_.try_emplace(path);
  if (is_new) entry->second = Prepare(embedded->bytes);
  return entry->second;
}

http::Response Pages::Serve(Context& ctx, const http::Request& request) {
  const std::string path = request.path.size() <= 1 ? "index.html" : request.path.substr(1);
  const std::string_view type = ContentTypeOf(path);
  std::optional<Page> page =
      request.method == "GET" && !type.empty() ? Find(ctx, path) : std::nullopt;
  if (!page.has_value()) return http::TextResponse(404, "The Console has no such page.\n");
  http::Response response{.headers = {{"Content-Type", std::string(type)},
                                      {"ETag", page->etag},
                                      {"Cache-Control", "no-cache"},
                                      {"Vary", "Accept-Encoding"}}};
  // Scanners report BREACH for any compressed HTML, and ours is small.
  const bool compresses = !path.ends_with(".html") && http::AcceptsGzip(request);
  if (request.header("If-None-Match").value_or("").contains(page->etag)) {
    response.status = 304;
  } else if (compresses && !page->gzipped.empty()) {
    response.headers.emplace_back("Content-Encoding", "gzip");
    response.body = std::move(page->gzipped);
  } else {
    response.body = std::move(page->plain);
  }
  return response;
}

}  // namespace rmq::console

#include "metrics/page.h"

#include <fmt/format.h>

#include <vector>

#include "wire/unicode_escape.h"

namespace rmq::metrics {
namespace {

void AppendEscaped(std::string_view value, std::string& to) {
  while (!value.empty()) {
    const size_t size = wire::Utf8CharacterSize(value);
    if (size == 0) {
      to += fmt::format("%{:02X}", static_cast<uint8_t>(value[0]));
    } else if (size > 1) {
      to += value.substr(0, size);
    } else if (value[0] == '\n') {
      to += "\\n";
    } else {
      if (value[0] == '"' || value[0] == '\\') to += '\\';
      to += value[0];
    }
    value.remove_prefix(size == 0 ? 1 : size);
  }
}

}  // namespace

std::string Labels(std::initializer_list<std::pair<std::string_view, std::string_view>> labels) {
  std::string text;
  for (const auto& [name, value] : labels) {
    if (!text.empty()) text += ',';
    text.append(name).append("=\"");
    AppendEscaped(value, text);
    text += '"';
  }
  return text;
}

void Family::AppendText(std::string_view common_labels, std::string& text) const {
  text += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help_, type_);
  // To Prometheus before 3.0, le="5.0" and le="5" are two series. Apache's have the point.
  std::vector<std::string> buckets;
  for (const int64_t bound : bounds_) {
    buckets.push_back(fmt::format(",le=\"{}.0\"", bound / divisor_));
  }
  buckets.emplace_back(",le=\"+Inf\"");

  auto value = values_.begin();
  for (const std::string& labels : labels_) {
    const auto line = [&](std::string_view suffix, std::string_view bucket, auto number) {
      text.append(name_).append(suffix).append("{").append(common_labels);
      if (!labels.empty()) text.append(",").append(labels);
      text.append(bucket).append("} ").append(fmt::to_string(number)).append("\n");
    };
    const auto divided = [&](int64_t number) {
      return static_cast<double>(number) / static_cast<double>(divisor_);
    };
    if (bounds_.empty()) {
      divisor_ == 1 ? line("", "", *value++) : line("", "", divided(*value++));
      continue;
    }
    int64_t count = 0;
    for (const std::string& bucket : buckets) line("_bucket", bucket, count += *value++);
    line("_count", "", count);
    line("_sum", "", divided(*value++));
  }
}

std::string Page::Text() const {
  std::string text;
  for (const Family& family : families_) family.AppendText(common_labels_, text);
  return text;
}

}  // namespace rmq::metrics

// Keys in words: what `-p`, docs/settings.md and the Console say about them (CONFIG-16).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/schema.h"
#include "wire/config_description.h"

namespace rmq::config {

inline constexpr std::string_view kUnsupportedHeading = "Keys that accept only their default";
inline constexpr std::string_view kIgnoredHeading = "Keys without effect";

// Secrets are shown as stars. `locked` is left false: only a running daemon knows its black list.
wire::KeyDescription DescribeKey(const ConfigKey& key);
// All keys, in order of Add.
std::vector<wire::KeyDescription> DescribeSchema(const ConfigSchema& schema);

// "5000 ms", "4194304 bytes (4 MiB)", "the host name" or "empty". `quote` encloses a value that can
// be written into a file.
std::string DefaultInWords(const wire::KeyDescription& key, std::string_view quote = "");
// The key's meaning, and its choices unless the meaning names them all.
std::string MeaningInWords(const wire::KeyDescription& key);

// Comment lines for a .properties file. There is no empty line among them, for the sake of programs
// that expect a comment or key=value in every line.
std::string HeadingComment(std::string_view title);
// Empty for a key that is accepted without effect.
std::string ExplainingComment(const wire::KeyDescription& key);

}  // namespace rmq::config

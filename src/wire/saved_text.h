// Text files as people and their editors save them.
#pragma once

#include <string>
#include <string_view>

namespace rmq::wire {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";  // by editors of Windows

// The text of a file in UTF-8. Passes the byte order mark that editors of Windows write, and
// converts UTF-16, as PowerShell's `>` writes it (JSON-19). `storage` holds what had to be
// converted, and outlives the result.
std::string_view SavedText(std::string_view bytes, std::string& storage);

}  // namespace rmq::wire

// The choice between gzip and a plain body: RFC 9110, section 12.5.3. Rule: HTTP-12 in
// spec/http.md.
#pragma once

#include "http/message.h"

namespace rmq::http {

// Whether the request's Accept-Encoding allows gzip, and does not rank a plain body higher.
// A response that depends on this needs `Vary: Accept-Encoding`.
bool AcceptsGzip(const Request& request);

}  // namespace rmq::http

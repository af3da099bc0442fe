#include "http/accept_encoding.h"

#include <gtest/gtest.h>

namespace rmq::http {
namespace {

bool GetsGzip(const char* accepted) {
  return AcceptsGzip({.headers = {{"accept-encoding", accepted}}});
}

// HTTP-12.
TEST(AcceptEncoding, GzipIsSentIfItIsAllowedAndNotRankedBelowAPlainBody) {
  for (const char* yes : {"gzip", "br, GZip", "x-gzip", "*", "gzip;q=0.001", "gzip ; Q=1.0,br",
                          "identity;q=0.5, gzip;q=0.5", "*;q=0, gzip", ",,gzip"}) {
    EXPECT_TRUE(GetsGzip(yes)) << yes;
  }
  for (const char* no :
       {"", "identity", "br", "notgzip", "gzip;q=0", "gzip; q=0.000", "*;q=0", "*, gzip;q=0",
        "gzip;q=0.25, identity;q=0.3", "gzip;q=0.5, *", "gzip;q=high"}) {
    EXPECT_FALSE(GetsGzip(no)) << no;
  }
  EXPECT_FALSE(AcceptsGzip({}));
}

// HTTP-12.
TEST(AcceptEncoding, SeveralHeadersAreOneList) {
  EXPECT_TRUE(AcceptsGzip({.headers = {{"Accept-Encoding", "br"}, {"Accept-Encoding", "gzip"}}}));
}

}  // namespace
}  // namespace rmq::http

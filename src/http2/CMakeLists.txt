find_library(RMQ_NGHTTP2 nghttp2 REQUIRED)
rmq_library(NAME http2 SRCS grpc.cc session.cc DEPS rmq::runtime PRIVATE ${RMQ_NGHTTP2} ZLIB::ZLIB)

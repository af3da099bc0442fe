find_library(RMQ_ISAL isal REQUIRED)
find_library(RMQ_LZ4 lz4 REQUIRED)
find_library(RMQ_ZSTD zstd REQUIRED)

rmq_library(NAME wire
  SRCS
    assignment.cc
    base64.cc
    binary_header.cc
    changes.cc
    checksum.cc
    compression.cc
    ext_fields.cc
    frame_decoder.cc
    header_codec.cc
    java_hash.cc
    json.cc
    json_bean.cc
    json_cursor.cc
    json_header.cc
    json_parser.cc
    json_text.cc
    language_code.cc
    light_queues.cc
    message.cc
    message_batch.cc
    message_id.cc
    message_properties.cc
    record_checksum.cc
    mq_version.cc
    name_rules.cc
    properties_text.cc
    recall_handle.cc
    register_broker_body.cc
    remoting_command.cc
    request_code.cc
    request_run.cc
    response_code.cc
    route_data.cc
    saved_text.cc
    send_answers.cc
    send_headers.cc
    sent_properties.cc
    table_rules.cc
    topic_config.cc
    unicode_escape.cc
    receipt_handle.cc
    access_bodies.cc
  DEPS rmq::base
  PRIVATE ${RMQ_ISAL} ${RMQ_LZ4} ${RMQ_ZSTD} ZLIB::ZLIB)

rmq_test(NAME wire_test
  SRCS
    access_bodies_test.cc bodies_test.cc checksum_test.cc compression_test.cc headers_test.cc
    java_hash_test.cc json_test.cc light_queues_test.cc message_batch_test.cc message_id_test.cc
    message_properties_test.cc message_test.cc name_rules_test.cc properties_text_test.cc
    recall_handle_test.cc record_checksum_test.cc remoting_command_test.cc request_run_test.cc
    saved_text_test.cc
  DEPS rmq::wire rapidcheck rapidcheck_gtest ZLIB::ZLIB)

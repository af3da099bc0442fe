#include "wire/record_checksum.h"

#include <gmock/gmock.h>

#include "wire/checksum.h"
#include "wire/message_properties.h"

namespace rmq::wire {
namespace {

struct RecordShape {
  bool checksum = true;
  bool apaches = false;
  std::string body = "body";
  std::string properties = "TAGS\x01paid";
  std::string topic = "orders";
  int64_t offset = 4096;
};

std::string RecordOf(const RecordShape& shape) {
  const MessageToStore message{.topic = shape.topic,
                               .body = AsBytes(shape.body),
                               .properties = shape.properties,
                               .body_crc = MessageBodyCrc(AsBytes(shape.body)),
                               .physical_offset = CommitLogOffset{shape.offset},
                               .append_property_crc = shape.apaches,
                               .append_record_checksum = shape.checksum};
  std::string record(StoredMessageSize(message), '\0');
  EncodeStoredMessage(message, std::as_writable_bytes(std::span(record)));
  WriteChecksums(message, std::as_writable_bytes(std::span(record)));
  return record;
}

// As the store's readers judge it, which know where it lies.
bool IsGoodRecordAt4096(const std::string& record) {
  const auto message = DecodeStoredMessage(AsBytes(record), {.verify_crc = true});
  return message.has_value() && message->physical_offset.value == 4096;
}

std::string ChecksumIn(const std::string& record) {
  return record.substr(record.size() - kRecordChecksumSize);
}

// MSG-11.
TEST(RecordChecksum, FindsAnyChangedBit) {
  for (const RecordShape& shape :
       {RecordShape{}, {.apaches = true}, {.body = "", .properties = ""}}) {
    const std::string good = RecordOf(shape);
    ASSERT_TRUE(IsGoodRecordAt4096(good));
    for (size_t bit = 0; bit < 8 * good.size(); ++bit) {
      std::string changed = good;
      changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ 1 << bit % 8);
      EXPECT_FALSE(IsGoodRecordAt4096(changed)) << "byte " << bit / 8 << " of " << good.size();
    }
  }
}

// MSG-11.
TEST(RecordChecksum, IsNoProperty) {
  const std::string record = RecordOf({});
  EXPECT_EQ(DecodeStoredMessage(AsBytes(record))->properties, "TAGS\x01paid");
  EXPECT_EQ(Properties::Parse(ChecksumIn(record)).ToString(), "");
}

// MSG-11: release 0.2 may copy it with the properties.
TEST(RecordChecksum, OfAnotherPositionIsNotVerified) {
  const std::string stale = ChecksumIn(RecordOf({.offset = 4097}));
  const std::string record = RecordOf({.checksum = false, .properties = stale});
  EXPECT_EQ(ChecksumIn(record), stale);
  EXPECT_TRUE(IsGoodRecordAt4096(record));
}

// MSG-13.
TEST(RecordChecksum, ThatASenderImitatesMakesNoCorruptRecord) {
  const std::string imitation = ChecksumIn(RecordOf({}));
  for (const bool checksum : {false, true}) {
    for (const bool apaches : {false, true}) {
      EXPECT_TRUE(IsGoodRecordAt4096(
          RecordOf({.checksum = checksum, .apaches = apaches, .properties = imitation})));
    }
  }
}

// MSG-12.
TEST(RecordChecksum, LeavesNoTraceInWhatClientsGet) {
  const std::string large(100'000, 'x');
  std::string stored;
  std::string wanted;
  for (RecordShape shape : {RecordShape{},
                            {.checksum = false},
                            {.body = large},
                            {.apaches = true},
                            {.apaches = true, .body = large},
                            {.checksum = false, .body = large},
                            {.properties = ""},
                            {.topic = std::string(200, 't')}}) {
    const std::string record = RecordOf(shape);
    shape.checksum = false;
    EXPECT_EQ(WithoutRecordChecksum(Bytes::Copy(record)).text(), RecordOf(shape));
    stored += record;
    wanted += RecordOf(shape);
  }
  const std::vector<Bytes> runs = {Bytes::Copy(stored), Bytes::Copy(stored)};
  std::string delivered;
  for (const Bytes& part : WithoutRecordChecksums(runs)) delivered += part.text();
  EXPECT_EQ(delivered, wanted + wanted);
}

}  // namespace
}  // namespace rmq::wire

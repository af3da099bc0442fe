// Sends and acks that are decoded in place, and the answers to sends: WIRE-20, WIRE-21.
#include "wire/request_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "wire/checksum.h"
#include "wire/header_encoding.h"
#include "wire/java_hash.h"
#include "wire/send_answers.h"

namespace rmq::wire {
namespace {

constexpr std::string_view kHeaderOfJava =
    R"({"code":310,"extFields":{"a":"shop","b":"orders","c":"TBW102","d":"4","e":"-1","f":"0",)"
    R"("g":"1700000000000","h":"7","i":"KEYS\u0001k1 k2\u0002UNIQ_KEY\u0001ABCDEF012345\u0002)"
    R"(TAGS\u0001paid\u0002json\u0001{\"a\":\"\\\"}","j":"2","k":"false","l":"16","m":"false",)"
    R"("n":"broker-a","ReqT":"0"},"flag":0,"language":"JAVA","opaque":12,)"
    R"("serializeTypeCurrentRPC":"JSON","version":453})";
constexpr std::string_view kHeaderOfGo =
    R"({"code":10,"language":"GO","version":317,"opaque":3,"flag":2,"remark":"","extFields":{)"
    R"("batch":"false","bornTimestamp":"1","flag":"0","proxiedFor":"x","queueId":"3",)"
    R"("sysFlag":"0","topic":"orders"}})";

constexpr std::string_view kHeaderOfAnAck =
    R"({"code":200051,"extFields":{"consumerGroup":"shop","extraInfo":"0 17 60000 0 0 broker-a 3 5",)"
    R"("offset":"5","queueId":"3","topic":"orders","bname":"broker-a"},"flag":0,"language":"JAVA",)"
    R"("opaque":12,"serializeTypeCurrentRPC":"JSON","version":453})";

std::string FrameWithHeader(std::string_view header, std::string_view body = "body") {
  std::string frame(kFramePrefixSize, '\0');
  StoreFramePrefix(reinterpret_cast<std::byte*>(frame.data()), HeaderType::kJson, header.size(),
                   body.size());
  return frame.append(header).append(body);
}

std::string BinarySendFrame(std::string_view json_header) {
  RemotingCommand command = DecodeFrame(Bytes::Copy(FrameWithHeader(json_header))).value();
  command.header_type = HeaderType::kRocketmq;
  return EncodeFrame(command);
}

// Accepts each request, and expects the fields that the general decoder finds. For that, the body
// of each request is a copy of its JSON header.
class SameFieldsCheck final : public SignatureCheck {
 public:
  [[nodiscard]] std::string_view user_name() const override { return "any"; }
  [[nodiscard]] bool Accepts(RequestCode /*code*/, std::span<const ExtFields::Field> fields,
                             Slice body) const override {
    const ExtFields all =
        DecodeFrame(Bytes::Copy(FrameWithHeader(AsText(body)))).value().ext_fields;
    EXPECT_THAT(std::vector(all.begin(), all.end()), testing::ElementsAreArray(fields));
    return true;
  }
};

template <typename View = Send>
RequestRun<View> RunOfFrames(std::string_view frames, uint32_t max_frame_size = kMaxFrameSize,
                             const SignatureCheckPtr& check = nullptr) {
  RequestRun<View> run;
  Bytes first_frame;
  Slice received = AsBytes(frames);
  run.Fill(first_frame, received, max_frame_size, check);
  return run;
}

// What the general decoder makes of the frame.
template <typename View>
bool IsSameAsCommand(const View& view) {
  const Result<RemotingCommand> command = DecodeFrame(Bytes::Copy(view.frame));
  if (!command.has_value() || command->IsResponse()) return false;
  const Result<RequestRun<View>> general = RequestRun<View>::Of(*command);
  if (!general.has_value()) return false;
  const View& other = general->requests().front();
  return view.header == other.header && AsText(view.body) == AsText(other.body) &&
         view.code == other.code && view.opaque == other.opaque &&
         view.header_type == other.header_type && view.is_oneway == other.is_oneway &&
         view.is_proxied == other.is_proxied;
}

// Returns how many of the changed frames were decoded in place.
template <typename View>
int ExpectSameAfterAnyChangeOfOneByte(const std::string& frame) {
  int taken = 0;
  for (size_t at = 0; at < frame.size(); ++at) {
    for (const char byte : std::string_view("\0\1\"\\{}:,-+ 09beu\x80\xff", 18)) {
      std::string changed = frame;
      changed[at] = byte;
      // It is compared with the frame before it, and is the model of the one after it.
      const auto run = RunOfFrames<View>(fmt::format("{0}{1}{0}", frame, changed));
      for (const View& view : run.requests()) EXPECT_TRUE(IsSameAsCommand(view)) << changed;
      taken += run.requests().size() > 1 ? 1 : 0;
    }
  }
  return taken;
}

TEST(SendRun, ReadsTheSendsOfApachesClientsInPlace) {
  const SendRun run = RunOfFrames(FrameWithHeader(kHeaderOfJava) + FrameWithHeader(kHeaderOfGo) +
                                  BinarySendFrame(kHeaderOfJava) + BinarySendFrame(kHeaderOfGo));
  ASSERT_THAT(run.requests(), testing::SizeIs(4));
  for (const Send& send : run.requests()) EXPECT_TRUE(IsSameAsCommand(send));
  EXPECT_EQ(run.requests()[0].header.queue_id, -1);
  EXPECT_THAT(run.requests()[0].header.properties, testing::EndsWith("json\x01{\"a\":\"\\\"}"));
  EXPECT_TRUE(run.requests()[1].is_oneway);
  EXPECT_TRUE(run.requests()[1].is_proxied);
  EXPECT_EQ(run.Share(run.requests()[3].body).text(), "body");
}

TEST(SendRun, DerivesWhatTheStoreNeeds) {
  const SendRun run = RunOfFrames(FrameWithHeader(kHeaderOfJava) + FrameWithHeader(kHeaderOfGo));
  const MessageDigest digest = run.requests()[0].digest.value_or(MessageDigest());
  EXPECT_EQ(digest.body_crc, MessageBodyCrc(AsBytes("body")));
  EXPECT_EQ(digest.tags_code, TagsCode("paid"));
  EXPECT_THAT(digest.key_hashes,
              testing::ElementsAre(IndexKeyHash("orders#ABCDEF012345"), IndexKeyHash("orders#k1"),
                                   IndexKeyHash("orders#k2"), 0));
  EXPECT_FALSE(run.requests()[1].digest.has_value());  // It has no id.
}

// ACCESS-45.
TEST(SendRun, HasOnlyRequestsWithUsualFieldsVerified) {
  const auto java_with = [](std::string_view from, std::string_view to) {
    std::string header(kHeaderOfJava);
    header.replace(header.find(from), from.size(), to);
    return FrameWithHeader(header, header);
  };
  const std::string usual = java_with("shop", "shop");
  RemotingCommand binary = DecodeFrame(Bytes::Copy(java_with("orders", "others"))).value();
  binary.header_type = HeaderType::kRocketmq;
  const std::vector<std::pair<std::string, bool>> frames = {
      {usual, true},
      {java_with("paid", "sent"), true},  // Only a value that varies differs from the model.
      {EncodeFrame(binary), true},
      {usual, true},
      {java_with("ReqT", "onBehalfOf"), false},
      {java_with("ReqT", "onBehalfOf"), false},
      {java_with("ReqT", "b"), false},
      {java_with("ReqT", "Signature"), true}};
  std::string received;
  for (const auto& [frame, is_verified] : frames) received += frame;
  const SendRun run = RunOfFrames(received, kMaxFrameSize, std::make_shared<SameFieldsCheck>());
  ASSERT_THAT(run.requests(), testing::SizeIs(frames.size()));
  for (size_t i = 0; i < frames.size(); ++i) {
    EXPECT_EQ(run.requests()[i].is_verified, frames[i].second) << i;
  }
  EXPECT_FALSE(RunOfFrames(usual).requests().front().is_verified);
}

TEST(SendRun, EndsAtAFrameThatIsNoSendOrIsCutOrTooLarge) {
  const std::string send = FrameWithHeader(kHeaderOfJava);
  const auto size_in = [](const std::string& received, uint32_t most = kMaxFrameSize) {
    return RunOfFrames(received, most).size_bytes();
  };
  EXPECT_EQ(size_in(send + EncodeFrame(MakeRequest(RequestCode::kHeartBeat)) + send), send.size());
  EXPECT_EQ(size_in(send + send.substr(0, send.size() - 1)), send.size());
  EXPECT_EQ(size_in(send, static_cast<uint32_t>(send.size() - 1)), 0);
}

TEST(SendRun, LeavesOtherSpellingsToTheGeneralDecoder) {
  const std::string usual = FrameWithHeader(kHeaderOfJava);
  for (const auto& [from, to] : {std::pair{R"("h":"7")", R"("h":7)"},
                                 {R"("h":"7")", R"("h":"2147483648")"},
                                 {R"("h":"7",)", ""},
                                 {R"("flag":0)", R"("flag":1)"},
                                 {R"("flag":0)", R"("code":11)"},
                                 {"paid", R"(\u00e4)"}}) {
    std::string header(kHeaderOfJava);
    header.replace(header.find(from), std::string_view(from).size(), to);
    const SendRun run = RunOfFrames(usual + FrameWithHeader(header).append(usual));
    EXPECT_EQ(run.size_bytes(), usual.size()) << to;
    EXPECT_THAT(run.requests(), testing::SizeIs(1)) << to;
  }
}

// The guard judges the command, and the store gets the views: they must never differ.
TEST(SendRun, AgreesWithTheGeneralDecoderAfterAnyChangeOfOneByte) {
  for (const std::string& frame : {FrameWithHeader(kHeaderOfJava), FrameWithHeader(kHeaderOfGo),
                                   BinarySendFrame(kHeaderOfJava), BinarySendFrame(kHeaderOfGo)}) {
    EXPECT_GT(ExpectSameAfterAnyChangeOfOneByte<Send>(frame), 250);
  }
}

TEST(AckRun, AgreesWithTheGeneralDecoderAfterAnyChangeOfOneByte) {
  EXPECT_GT(ExpectSameAfterAnyChangeOfOneByte<Ack>(FrameWithHeader(kHeaderOfAnAck, "")), 250);
}

// WIRE-9. A proxy sends its acks so.
TEST(AckRun, TakesBinaryHeadersWhoseCodeIsCutOff) {
  EXPECT_GT(ExpectSameAfterAnyChangeOfOneByte<Ack>(BinarySendFrame(kHeaderOfAnAck)), 100);
}

RC_GTEST_PROP(SendAnswers, WritesTheFrameOfTheCommand,
              (int64_t offset, int64_t queue_offset, int32_t opaque, int32_t queue_id)) {
  const auto region = *rc::gen::arbitrary<std::string>();
  const Endpoint host =
      Endpoint::Parse(*rc::gen::element("10.0.0.5:10911", "[fe80::1]:65535")).value();
  const SendAnswers answers(host, region, *rc::gen::arbitrary<bool>());
  const std::string id(*rc::gen::inRange<size_t>(16, 129), 'F');
  const Send send{.header = {.queue_id = queue_id},
                  .opaque = opaque,
                  .header_type = *rc::gen::element(HeaderType::kJson, HeaderType::kRocketmq),
                  .sent = {.uniq_id = id}};
  const CommitLogOffset at{offset};
  const SendAnswers::Place place{
      .code = *rc::gen::element(ResponseCode::kSuccess, ResponseCode::kSlaveNotAvailable),
      .queue_offset = QueueOffset{queue_offset},
      .offsets = {&at, 1}};
  RC_ASSERT(SendAnswers::IsUsual(send, place));
  std::string frames = "before";
  answers.AppendStored(send, place, frames);
  RC_ASSERT(frames == "before" + EncodeFrame(answers.Stored(send, place)));
  RC_ASSERT(frames.size() - 6 <= answers.most_frame_size());
}

TEST(SendAnswers, ThatNeedAnEscapeAreNotUsual) {
  for (const std::string_view id : {"\"BCDEFGHIJKLMNOPQ", "ABCDEFGHIJKLMNOPQ\\",
                                    "ABCD\nFGHIJKLMNOPQRS", "ABCDEFGHIJKLMNOP\xc3", "A\""}) {
    EXPECT_FALSE(SendAnswers::IsUsual({.sent = {.uniq_id = id}}, {})) << id;
  }
}

}  // namespace
}  // namespace rmq::wire

// ACCESS-13. The test is the broker.
#include "access/delegate.h"

#include <deque>

#include "access/refusal_log.h"
#include "sim/sim_test.h"
#include "wire/json_bean.h"

namespace rmq::access {
namespace {

class DelegateWithBroker {
 public:
  explicit DelegateWithBroker(runtime::Clock& clock)
      : delegate_(
            clock,
            [this](std::string_view, wire::RemotingCommand request, nanoseconds,
                   Delegate::Done done) {
              sent_.emplace_back(std::move(request), std::move(done));
            },
            {"inner", "inner-secret"}, Level::kOpen) {}

  void PopFor(const std::string& user) {
    delegate_.Call("broker:10911", Principal::Client(IpAddress::Any(), {user, "now", "AB"}),
                   wire::MakeRequest(wire::RequestCode::kPopMessage), seconds(3),
                   [this](Result<wire::RemotingCommand> got) { answer = got.value(); });
  }
  // Of the oldest request without an answer.
  const wire::RemotingCommand& request() { return sent_.at(0).first; }
  std::string_view Field(std::string_view key) {
    return request().ext_fields.Find(key).value_or("");
  }
  void Answer(wire::ResponseCode code, std::string_view remark, const std::string& body = {}) {
    wire::RemotingCommand response = wire::MakeResponse(request(), code, std::string(remark));
    response.body = Bytes::Copy(body);
    Delegate::Done done = std::move(sent_.front().second);
    sent_.pop_front();
    done(std::move(response));
  }
  [[nodiscard]] bool is_idle() const { return sent_.empty(); }

  std::optional<wire::RemotingCommand> answer;

 private:
  std::deque<std::pair<wire::RemotingCommand, Delegate::Done>> sent_;
  Delegate delegate_;
};

SIM_TEST(Delegate, AClientsRequestNeverNamesTheInnerUser) {
  DelegateWithBroker d(sim.runtime().clock());
  d.PopFor("alice");
  EXPECT_EQ(d.Field(kUserField), "");
  EXPECT_EQ(Proof::Parse(d.Field(kProofField)).value().user, "alice");
  d.Answer(wire::ResponseCode::kSuccess, "");
  d.PopFor("");
  EXPECT_EQ(d.Field(kUserField), "");
  EXPECT_EQ(d.Field(kSignatureField), "");
  d.Answer(wire::ResponseCode::kNoPermission, kUnsignedRemark);
  EXPECT_TRUE(d.is_idle());
}

SIM_TEST(Delegate, AnOlderBrokerGetsANameOnlyAfterItHasVerifiedTheProof) {
  DelegateWithBroker d(sim.runtime().clock());
  d.PopFor("alice");
  d.Answer(wire::ResponseCode::kNoPermission, kUnsignedRemark);
  const auto question = wire::FromJson<Question>(d.request().body).value();
  EXPECT_EQ(question.signature, "AB");
  EXPECT_EQ(question.level, static_cast<int32_t>(Level::kAuthentication));
  d.Answer(wire::ResponseCode::kSuccess, "", R"({"allowed":true})");
  EXPECT_EQ(d.Field(kOnBehalfOfField), "alice");
  d.Answer(wire::ResponseCode::kSuccess, "");
  EXPECT_EQ(d.answer.value().code, 0);

  d.PopFor("alice");
  d.Answer(wire::ResponseCode::kSuccess, "", R"({"allowed":false})");
  EXPECT_TRUE(d.is_idle());
  EXPECT_TRUE(IsDenial(d.answer.value()));

  ctx.SleepFor(seconds(31)).value();  // It may have been upgraded.
  d.PopFor("alice");
  EXPECT_NE(d.Field(kProofField), "");
}

}  // namespace
}  // namespace rmq::access

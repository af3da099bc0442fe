// ACCESS-13. The test is the broker.
#include "access/delegate.h"

#include <gtest/gtest.h>

#include <deque>

#include "access/refusal_log.h"

namespace rmq::access {
namespace {

class DelegateWithBroker {
 public:
  DelegateWithBroker()
      : delegate_(
            [this](std::string_view, wire::RemotingCommand request, nanoseconds,
                   Delegate::Done done) {
              sent_.emplace_back(std::move(request), std::move(done));
            },
            {"inner", "inner-secret"}, Level::kOpen) {}

  void PopFor(const std::string& user) {
    delegate_.Call("broker:10911", Principal::Client(IpAddress::Any(), {user, "now", "AB"}),
                   wire::MakeRequest(wire::RequestCode::kPopMessage), seconds(3),
                   [](const Result<wire::RemotingCommand>&) {});
  }
  // Of the oldest request without an answer.
  const wire::RemotingCommand& request() { return sent_.at(0).first; }
  std::string_view Field(std::string_view key) {
    return request().ext_fields.Find(key).value_or("");
  }
  void Answer(wire::ResponseCode code, std::string_view remark) {
    wire::RemotingCommand response = wire::MakeResponse(request(), code, std::string(remark));
    Delegate::Done done = std::move(sent_.front().second);
    sent_.pop_front();
    done(std::move(response));
  }
  [[nodiscard]] bool is_idle() const { return sent_.empty(); }

 private:
  std::deque<std::pair<wire::RemotingCommand, Delegate::Done>> sent_;
  Delegate delegate_;
};

TEST(Delegate, AClientsRequestNeverNamesTheInnerUser) {
  DelegateWithBroker d;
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

}  // namespace
}  // namespace rmq::access

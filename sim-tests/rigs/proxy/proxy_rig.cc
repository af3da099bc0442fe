// The proxy's rig. A client makes one to four calls at a time, and the brokers respond to the
// proxy's requests in any order and in any way. Each request must be the next step of a call, and
// each call must end with what its brokers have said.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "access/protected_mode.h"
#include "proxy/client_for_test.h"
#include "proxy/proxy.h"
#include "rigs/proxy/calls.h"
#include "rigs/proxy/scripted_brokers.h"
#include "wire/message_batch.h"
#include "wire/send_headers.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RequestCode;
using wire::ResponseCode;

// Longer than the proxy's pause between two attempts.
constexpr milliseconds kLongestReaction{150};

struct BrokerRefusal {
  ResponseCode code;
  const char* status;  // that the client gets
};
constexpr BrokerRefusal kBrokerRefusals[] = {
    {ResponseCode::kSystemError, "INTERNAL_SERVER_ERROR"},
    {ResponseCode::kSystemBusy, "TOO_MANY_REQUESTS"},
    {ResponseCode::kNoPermission, "FORBIDDEN"},
    {ResponseCode::kMessageIllegal, "BAD_REQUEST"},
    {ResponseCode::kFlushSlaveTimeout, "SLAVE_PERSISTENCE_TIMEOUT"},
    {ResponseCode::kSlaveNotAvailable, "HA_NOT_AVAILABLE"},
    {ResponseCode::kNoMessage, "INVALID_RECEIPT_HANDLE"}};

const std::string& MessageGroupOf(const Entry& entry) {
  static const std::string kNone;
  return entry.message ? entry.message->system_properties().message_group() : kNone;
}

class ProxyRig {
 public:
  explicit ProxyRig(History& history)
      : history_(history),
        brokers_(history),
        machine_(history.sim().AddMachine("proxy")),
        client_(history.sim().runtime(), {.address = Endpoint{machine_.ip(), 8081}.ToString()}) {
    const proxy::ProxyConfig config{.name_servers = brokers_.name_server(),
                                    .cluster = "rig",
                                    .trusted_networks = std::string(access::kAllNetworks),
                                    .tls_mode = std::string(proxy::kTlsDisabled)};
    process_ = &history.sim().Start(
        machine_, "proxy", [&history, config](Context& ctx, runtime::Runtime& runtime) {
          const Result<void> ran = proxy::RunProxy(ctx, runtime, {.config = config});
          if (!ran.has_value()) history.Violate("I13", "the proxy ended: " + ran.error().message());
        });
    history.Sleep(milliseconds(100));
  }
  ~ProxyRig() { history_.sim().Kill(*process_); }
  ProxyRig(const ProxyRig&) = delete;
  ProxyRig& operator=(const ProxyRig&) = delete;

  void RunRound() {
    Context limited = history_.ctx().WithTimeout(seconds(20));
    std::vector<std::shared_ptr<proxy::TestClient::Stream>> streams;
    calls_.clear();
    for (int count = 1 + history_.Draw("command: burst", 4); count > 0; --count) {
      if (!history_.BeginCommand()) continue;
      const GrpcCall& call = calls_.emplace_back(DrawGrpcCall(history_, ++call_count_));
      history_.Note(fmt::format("call {}: {}", call_count_, call.method));
      const auto stream = client_.Open(limited, call.method);
      if (!stream.has_value()) return history_.Violate("I15", stream.error().message());
      (*stream)->call().Write(call.request);
      (*stream)->call().Finish();
      streams.push_back(*stream);
      if (history_.OneIn("command: in another read", 3)) history_.Sleep(milliseconds(1));
    }
    for (int fault_count = 0; AwaitRequests();) {
      const bool may_fail = history_.BeginCommand() && fault_count < 4;
      fault_count += Respond(may_fail) ? 0 : 1;
    }
    for (const auto& [call, stream] : std::views::zip(calls_, streams)) {
      Compare(call, *stream, limited);
    }
  }

 private:
  // A request that has no response yet, and the entries that it is for.
  struct Open {
    ScriptedBrokers::Request request;
    std::vector<Entry*> entries;
  };

  auto entries() { return calls_ | std::views::transform(&GrpcCall::entries) | std::views::join; }

  // False: the calls need no more responses.
  bool AwaitRequests() {
    const auto has_ended = [](const Entry& entry) { return entry.outcome.has_value(); };
    history_.Sleep(milliseconds(history_.OneIn("command: a slow broker", 4) ? 50 : 3));
    if (open_.empty() && !std::ranges::all_of(entries(), has_ended)) {
      history_.Await(kLongestReaction, [this] { return brokers_.has_requests(); });
    }
    for (ScriptedBrokers::Request& request : brokers_.TakeRequests()) Admit(std::move(request));
    if (history_.is_violated()) return false;
    if (!open_.empty()) return true;
    for (Entry& entry : entries()) {
      if (!entry.outcome.has_value() && entry.may_end_with) End(entry, *entry.may_end_with);
    }
    if (!std::ranges::all_of(entries(), has_ended)) {
      history_.Violate("I15", "the proxy asks no broker, although a call has not ended");
    }
    return false;
  }

  // --- what the proxy may ask ---

  void Admit(ScriptedBrokers::Request request) {
    Open open{.request = std::move(request)};
    const wire::RemotingCommand& command = open.request.command;
    std::string what(wire::RequestCodeName(command.code));
    if (wire::IsSend(command.request_code())) {
      AdmitSend(open, what);
    } else {
      const auto is_next = [&](const Entry& entry) {
        const auto is_sent = [&](const auto& field) {
          return command.ext_fields.Find(field.first) == field.second;
        };
        return !entry.outcome && !entry.is_in_flight && entry.broker == open.request.broker &&
               entry.steps.front().code == command.request_code() &&
               std::ranges::all_of(entry.steps.front().fields, is_sent);
      };
      for (Entry& entry : entries() | std::views::filter(is_next)) open.entries.push_back(&entry);
      for (const auto [name, value] : command.ext_fields)
        what += fmt::format(" {}={}", name, value);
    }
    history_.Note(fmt::format("{} gets {}", open.request.broker, what));
    if (open.entries.empty())
      return history_.Violate("I20", "no call needs a request (" + what + ")");
    for (Entry* entry : open.entries) entry->is_in_flight = true;
    open_.push_back(std::move(open));
  }

  void AdmitSend(Open& open, std::string& what) {
    const wire::RemotingCommand& command = open.request.command;
    const wire::SendMessageRequestHeader header =
        wire::DecodeSendMessageHeader(command).value_or({});
    std::vector<std::string> sent;
    if (!header.batch) sent.push_back(DescribeSent(command.body.view(), header.properties));
    for (wire::BatchReader batch(command.body.view()); header.batch;) {
      const std::optional<wire::BatchRecord> record = batch.Next().value_or(std::nullopt);
      if (!record.has_value()) break;
      sent.push_back(DescribeSent(record->body, record->properties));
    }
    what += fmt::format(" to queue {}: {}", header.queue_id, fmt::join(sent, ", "));
    if (header.topic != ScriptedBrokers::kTopic || header.queue_id >= ScriptedBrokers::kQueueCount)
      return;
    const std::pair queue(open.request.broker, header.queue_id);
    for (const std::string& message : sent) {
      Entry* entry = FindNextToSend(message, open.entries);
      if (entry == nullptr || entry->declined_by.contains(open.request.broker)) {
        return history_.Violate("I8",
                                "a message is changed, or not the next to send (" + what + ")");
      }
      const std::string& group = MessageGroupOf(*entry);
      if (!group.empty() && queues_.try_emplace(group, queue).first->second != queue) {
        return history_.Violate("I8", "a message group moves to another queue (" + what + ")");
      }
      entry->may_end_with.reset();
      open.entries.push_back(entry);
    }
  }

  // PROXY-8, PROXY-92: the earlier messages of its call, and of its message group, have their
  // outcome or are `ahead` of it in the same request.
  Entry* FindNextToSend(const std::string& message, const std::vector<Entry*>& ahead) {
    std::set<std::string> busy_groups;
    for (GrpcCall& call : calls_) {
      bool is_behind = false;
      for (Entry& entry : call.entries) {
        if (!entry.message || entry.outcome || std::ranges::contains(ahead, &entry)) continue;
        const std::string& group = MessageGroupOf(entry);
        if (DescribeSent(*entry.message) == message) {
          return is_behind || entry.is_in_flight || busy_groups.contains(group) ? nullptr : &entry;
        }
        is_behind = true;
        if (!group.empty()) busy_groups.insert(group);
      }
    }
    return nullptr;
  }

  // --- what the brokers do ---

  // To one of the open requests. False: it has not succeeded.
  bool Respond(bool may_fail) {
    const int kind = may_fail ? history_.Draw("command: response", 10) : 0;
    if (kind == 9) {  // The requests that are on their way are lost with the connection, too.
      history_.Sleep(milliseconds(50));
      for (ScriptedBrokers::Request& request : brokers_.TakeRequests()) Admit(std::move(request));
    }
    const auto at = open_.begin() + history_.Draw("command: which request", std::ssize(open_));
    const Open open = *at;
    open_.erase(at);
    const wire::RemotingCommand& request = open.request.command;
    wire::RemotingCommand response = wire::MakeResponse(request, ResponseCode::kSuccess);
    for (Entry* entry : open.entries) entry->is_in_flight = false;
    suspects_.erase(open.request.broker);
    if (kind == 9) {
      LoseConnection(open);
      return false;
    }
    if (kind == 8) {
      history_.NoteFault("no master");
      response = wire::MakeResponse(request, ResponseCode::kServiceNotAvailable);
      NoteFailure(open);
    } else if (kind >= 6) {
      const BrokerRefusal refusal = history_.PickOf("command: refusal", kBrokerRefusals);
      history_.NoteFault(std::string(wire::ResponseCodeName(refusal.code)));
      response = wire::MakeResponse(request, refusal.code);
      for (Entry* entry : open.entries) NoteRefusal(*entry, open.request.broker, refusal);
    } else {
      NoteSuccess(open, response);
    }
    open.request.connection->Reply(request, std::move(response));
    return kind < 6;
  }

  void LoseConnection(const Open& open) {
    history_.NoteFault("lost connection");
    open.request.connection->Close();
    NoteFailure(open);
    std::erase_if(open_, [&](const Open& other) {
      if (other.request.connection != open.request.connection) return false;
      NoteFailure(other);
      return true;
    });
  }

  // PROXY-10: the request is sent again. A pop is not, because its client polls again.
  void NoteFailure(const Open& open) {
    suspects_.insert(open.request.broker);
    for (Entry* entry : open.entries) {
      entry->is_in_flight = false;
      entry->has_failed = true;
      if (entry->steps.front().code == RequestCode::kPopMessage)
        End(*entry, "INTERNAL_SERVER_ERROR");
    }
  }

  void NoteRefusal(Entry& entry, const std::string& broker, const BrokerRefusal& refusal) {
    if (entry.outcome.has_value()) return;
    const RequestCode step = entry.steps.front().code;
    const bool is_busy = refusal.code == ResponseCode::kSystemBusy;
    if (step == RequestCode::kPopMessage && is_busy) return End(entry, "MESSAGE_NOT_FOUND");
    // PROXY-17: the message is no longer this consumer's, so there is nothing to do.
    if (entry.steps.size() == 3 && refusal.code == ResponseCode::kNoMessage)
      return End(entry, "OK");
    // PROXY-10: another broker takes it, unless that one fails too.
    const bool may_go_elsewhere = entry.message.has_value() && MessageGroupOf(entry).empty() &&
                                  (is_busy || refusal.code == ResponseCode::kNoPermission);
    if (!may_go_elsewhere || !entry.declined_by.empty()) return End(entry, refusal.status);
    entry.declined_by.insert(broker);
    if (entry.has_failed || !suspects_.empty()) entry.may_end_with = refusal.status;
  }

  void NoteSuccess(const Open& open, wire::RemotingCommand& response) {
    response.ext_fields.Set("msgId", "7F00000100002A9F0000000000000000");
    response.ext_fields.Set("queueId", 0);
    response.ext_fields.Set("queueOffset", next_offset_);
    for (Entry* entry : open.entries) {
      entry->steps.pop_front();
      if (!entry->steps.empty()) continue;
      entry->outcome = "OK" + (entry->succeed ? entry->succeed(response) : "");
      if (!entry->message.has_value()) continue;
      ++history_.tally().acknowledged_count;
      entry->outcome = fmt::format("OK {} at {}", entry->message->system_properties().message_id(),
                                   next_offset_++);
    }
  }

  // PROXY-8: no message of a send is stored after one that has failed.
  void End(Entry& entry, const std::string& status) {
    entry.outcome = status;
    for (GrpcCall& call : calls_) {
      bool is_behind = false;
      for (Entry& other : call.entries) {
        if (is_behind && other.message.has_value()) other.outcome = status;
        is_behind |= &other == &entry;
      }
    }
  }

  void Compare(const GrpcCall& call, proxy::TestClient::Stream& stream, Context& limited) {
    if (history_.is_violated()) return;
    std::vector<std::string> messages;
    while (const std::optional<std::string> next = stream.Next(limited).value_or(std::nullopt)) {
      messages.push_back(*next);
    }
    std::vector<std::string> right;
    right.reserve(call.entries.size());
    for (const Entry& entry : call.entries) right.push_back(entry.outcome.value_or(""));
    const std::vector<std::string> got = call.read(messages);
    history_.Note(fmt::format("{} ends with {}", call.method, got));
    if (got != right) {
      history_.Violate("I20", fmt::format("a call ends wrongly ({}: got {}, expected {})",
                                          call.method, got, right));
    }
  }

  History& history_;
  ScriptedBrokers brokers_;
  sim::Machine& machine_;
  sim::Process* process_ = nullptr;
  proxy::TestClient client_;
  int64_t call_count_ = 0;
  int64_t next_offset_ = 0;
  std::deque<GrpcCall> calls_;  // of this round
  std::vector<Open> open_;
  std::set<std::string> suspects_;  // the brokers whose last request has failed
  std::map<std::string, std::pair<std::string, int32_t>> queues_;  // by message group
};

}  // namespace

void RunProxyRig(History& history) {
  ProxyRig rig(history);
  for (int round = 0; round < 20; ++round) {
    if (history.BeginCommand()) rig.RunRound();
  }
}

}  // namespace rmq::simtest::rigs

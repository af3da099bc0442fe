// FilterService answers the consumers of a Filter Server.
//
// The broker stays the judge of who may read what, and where. A group's first pull of a queue goes
// to the broker; its answer admits the group for a few seconds, in which pulls are answered from
// QueueCopies. One executor. Rules: spec/filter/filter-server.md.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "filtersrv/broker_link.h"
#include "filtersrv/queue_copies.h"
#include "remoting/dispatcher.h"

namespace rmq::filtersrv {

class FilterService final : public remoting::RequestHandler {
 public:
  // `gate` is closed before this dies.
  FilterService(runtime::Runtime& runtime, BrokerLink& broker, runtime::Gate& gate,
                size_t cache_bytes);

  // Forgets admissions that have run out and queues that are not read, until `ctx` ends.
  void TidyPeriodically(Context& ctx);

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    dispatcher_.Dispatch(connection, std::move(request));
  }
  void ConnectionClosed(remoting::Connection&) override {}
  // An answer is 256 KiB, or one message that has come from the broker.
  uint32_t MaxFrameSize() const override { return max_frame_size_; }

 private:
  using Answer = remoting::Answer;
  using Request = remoting::Request;
  using PullHeader = wire::PullMessageRequestHeader;
  // Group, queue, the subVersion of a pull that does not bring its condition, and the address by
  // which the broker has admitted it.
  using Reader = std::tuple<std::string, QueueName, int64_t, IpAddress>;
  struct Admission {
    Tick since;                // when the broker was asked
    std::string subscription;  // as the pull has brought it
    std::shared_ptr<const filter::SqlExpression> condition;

    [[nodiscard]] Tick until() const { return since + kAdmissionTime; }
  };

  // A row of the table of requests. Its sender needs `actions` on the topic and on the group.
  struct Row {
    Row(wire::RequestCode own_code, access::Actions own_actions,
        Answer (FilterService::*own_handler)(Context&, Request&))
        : code(own_code), actions(own_actions), handler(own_handler) {}
    wire::RequestCode code;
    access::Actions actions;
    Answer (FilterService::*handler)(Context&, Request&);
  };

  std::vector<remoting::RequestEntry> Guarded(std::initializer_list<Row> rows);
  Answer CheckCondition(Context& ctx, Request& request);
  // Empty: the request may be served.
  Answer RefusalOf(Context& ctx, const Request& request, access::Actions actions);
  Answer Pull(Context& ctx, Request& request);
  Result<Admission> Admit(Context& ctx, const Reader& reader, const PullHeader& pull, Tick since);
  Answer Relay(const Request& request, wire::RemotingCommand answer);
  Answer Serve(Context& ctx, Request& request, const PullHeader& pull, const QueueCopyPtr& copy,
               const Admission& admission);
  void MakeFrameFit(size_t body_size);

  BrokerLink& broker_;
  QueueCopies copies_;
  std::map<Reader, Admission> admissions_;
  uint32_t max_frame_size_ = wire::kMaxFrameSize;
  remoting::Dispatcher dispatcher_;
};

}  // namespace rmq::filtersrv

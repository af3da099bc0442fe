// What each gRPC call needs of its user (ACCESS-6). Pure.
#pragma once

#include "access/delegation.h"
#include "proxy/protocol.h"

namespace rmq::proxy {

// Sub on group and topic: assignments, acks, changes of leases, dead letters, lite subscriptions.
template <typename Request>
  requires requires(const Request& request) { request.group().name(), request.topic().name(); }
void AddNeeds(const Request& request, access::Question& question) {
  question.Add(access::ResourceType::kGroup, request.group().name(), access::kSub);
  question.Add(access::ResourceType::kTopic, request.topic().name(), access::kSub);
}

void AddNeeds(const v2::QueryRouteRequest& request, access::Question& question);
void AddNeeds(const v2::SendMessageRequest& request, access::Question& question);
void AddNeeds(const v2::RecallMessageRequest& request, access::Question& question);
void AddNeeds(const v2::EndTransactionRequest& request, access::Question& question);
void AddNeeds(const v2::ReceiveMessageRequest& request, access::Question& question);
void AddNeeds(const v2::TelemetryCommand& command, access::Question& question);
void AddNeeds(const v2::HeartbeatRequest& request, access::Question& question);
void AddNeeds(const v2::NotifyClientTerminationRequest& request, access::Question& question);

}  // namespace rmq::proxy

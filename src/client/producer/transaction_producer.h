// A TransactionProducer sends messages that consumers get if, and only if, the program's own work
// for them succeeds:
//
//   1. the broker stores a half message, which no consumer gets
//   2. the program does its work, its local transaction, and says how it ended
//   3. the broker is told, and delivers the message or forgets it
//
// Nobody confirms the third step. If it is lost, or the program dies before it, the broker asks a
// producer of the group, which asks the program (TransactionCheck).
//
// One executor; any number of fibers may send at the same time. Rules: spec/client/transactions.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "client/producer/producer.h"
#include "client/producer/transaction_checks.h"
#include "client/producer/transaction_options.h"
#include "client/transaction_member.h"

namespace rmq::client {

struct TransactionResult {
  SendResult sent;  // of the half message: its offset is none of the topic's queue
  TransactionState state = TransactionState::kUnknown;
};

class TransactionProducer final : private TransactionMember {
 public:
  // `client` outlives it. kInvalidArgument: the options; kAlreadyExists: `client` has a
  // transactional producer of the group.
  static Result<std::unique_ptr<TransactionProducer>> Create(ClientInstance& client,
                                                             ProducerOptions options,
                                                             TransactionOptions transactions,
                                                             TransactionCheck check);
  ~TransactionProducer() override;  // REQUIRES: closed, or its process is dead
  TransactionProducer(const TransactionProducer&) = delete;
  TransactionProducer& operator=(const TransactionProducer&) = delete;

  // Fails, and `transaction` is not called, if the half message can't be stored; errors as
  // Producer::Send. It is not called either, and the message rolled back, if the broker has stored
  // it less safely than it is configured to (SendStatus). kInvalidArgument: a message with a delay.
  Result<TransactionResult> Send(Context& ctx, const Message& message,
                                 const LocalTransaction& transaction,
                                 const SendOptions& options = {});

  // Lets transactions and checks under way finish (close_grace), then cancels them, and leaves the
  // group. Idempotent.
  void Close(Context& ctx);

 private:
  // A transaction that has not ended yet.
  struct UnderWay {
    Endpoint broker;                           // has the half message
    std::optional<TransactionQuestion> asked;  // by that broker, the last time
  };

  TransactionProducer(ClientInstance& client, std::unique_ptr<Producer> producer,
                      ProducerOptions options, TransactionOptions transactions,
                      TransactionCheck check);
  Result<SendResult> SendHalf(Context& ctx, const Message& message, const SendOptions& options);
  Result<void> Finish(Context& ctx, const HalfMessage& half, TransactionState state);
  void KeepInTouch(Context& ctx);

  const std::string& group() const override { return options_.group; }
  void Check(TransactionQuestion question) override;

  ClientInstance& client_;
  const std::unique_ptr<Producer> producer_;
  const ProducerOptions options_;
  const TransactionOptions transactions_;
  const TransactionCheck check_;
  std::set<std::string> sending_;              // msg_ids of half messages that are being sent
  std::map<std::string, UnderWay> under_way_;  // by msg_id
  Calls calls_;
  runtime::Gate gate_;
  TransactionChecks checks_;
  bool closed_ = false;
};

}  // namespace rmq::client

#include "remoting/network_executors.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>
#include <variant>

#include "base/intrusive_list.h"
#include "base/marks.h"
#include "remoting/frame_admission.h"
#include "remoting/outbound_budget.h"

namespace rmq::remoting {
namespace {

using runtime::Executor;
using wire::RemotingCommand;

// What a header counts as until it is encoded.
constexpr size_t kHeaderEstimate = 256;

// From the home executor to the network executor. Sums are those since the move.
struct Orders {
  struct Outgoing {
    RemotingCommand command;
    std::vector<Bytes> body;
    std::string frames;  // If there are any, they stand in place of the command.

    void SendTo(Line& line) {
      if (frames.empty()) {
        line.Send(std::move(command), std::move(body));
        return;
      }
      line.Tail() += frames;
      line.Appended(frames.size());
    }
  };
  std::vector<Outgoing> outgoing;
  uint64_t sent_sum = 0;       // the estimated bytes of all commands, these too
  uint64_t delivered_sum = 0;  // the bytes of the frames that the owner has got
  uint32_t max_frame_size = 0;
  wire::SignatureCheckPtr signature_check;
  bool end = false;
  bool leave = false;  // No orders follow until it is answered.
};

// The other way.
struct Report {
  struct Incoming {
    std::variant<RemotingCommand, wire::AnyRun> content;
    size_t size;
  };
  std::vector<Incoming> incoming;
  uint64_t sent_sum = 0;  // of the last Orders
  size_t outbound_bytes = 0;
  std::optional<Error> ended;
  bool is_evicted = false;  // That is why it has ended.
  // The answers to `leave`.
  std::optional<StreamLine::State> left;
  bool stays = false;
};

// Both sides post once a turn at most, and say what has changed along with the commands. A post
// without commands is made only when the other side's picture is wrong by a part of these limits.
struct Limits {
  explicit Limits(size_t max_outbound_bytes)
      : window(max_outbound_bytes / 32), outbound_error(max_outbound_bytes / 8) {}
  size_t window;  // of frames that are read and not delivered
  size_t outbound_error;
};

class FarEnd;

// The half on the home executor.
class MovedLine final : public AwayLine,
                        public ListNode,
                        public std::enable_shared_from_this<MovedLine> {
 public:
  MovedLine(Executor& home, Executor& network, size_t& line_count, Owner& owner, Limits limits)
      : home_(home),
        network_(network),
        line_count_(line_count),
        owner_(owner),
        limits_(limits),
        inbox_watch_(home) {}

  void Start(StreamLine::State state);
  void Take(Report report);
  void PostSoon();

  void Send(RemotingCommand&& command, std::vector<Bytes>&& body) override;
  std::string& Tail() override { return orders_.outgoing.emplace_back().frames; }
  void Appended(size_t size) override;
  void SetPaused(bool paused) override;
  void EndAfterWrites() override;
  void Close() override;
  void Return(Back back) override;
  size_t outbound_bytes() const override {
    return reported_outbound_ + (orders_.sent_sum - reported_sent_sum_);
  }
  Tick last_received() const override { return last_received_; }

 private:
  void HandOver(StreamLine::State state);
  void Post();
  void Deliver();
  void WatchInbox();
  void CheckInbox();
  void GoOnAtHome(StreamLine::State state);
  bool closed() const { return far_ == nullptr; }

  Executor& home_;
  Executor& network_;
  size_t& line_count_;  // of `network_`
  Owner& owner_;
  const Limits limits_;
  std::shared_ptr<FarEnd> far_;  // only ever handed to `network_`

  Orders orders_;
  size_t last_outgoing_count_ = 0;
  bool posts_soon_ = false;
  Back back_;  // while `leave` is not answered
  uint64_t posted_delivered_sum_ = 0;
  uint64_t reported_sent_sum_ = 0;
  size_t reported_outbound_ = 0;

  std::deque<std::vector<Report::Incoming>> inbox_;
  size_t next_ = 0;  // in the front of `inbox_`
  std::optional<Error> ended_;
  bool is_evicted_ = false;
  bool paused_ = false;
  Tick last_received_;
  std::shared_ptr<const FrameShares> shares_;  // may be null
  runtime::Timer inbox_watch_;
};

// The half on the network executor.
class FarEnd final : public Line::Owner {
 public:
  FarEnd(Executor& home, std::weak_ptr<MovedLine> near, Limits limits, const Line::Owner& owner)
      : home_(home),
        near_(std::move(near)),
        limits_(limits),
        takes_runs_(owner.TakesRuns()),
        max_frame_size_(owner.MaxFrameSize()),
        signature_check_(owner.signature_check()) {}

  void Start(Executor& executor, StreamLine::State state) {
    closed_ = false;
    reported_outbound_ = state.outbound.bytes();
    const Result<void> joined = state.stream->Join(executor);
    if (!joined.has_value()) return Ended(joined.error());
    line_ = StreamLine::Start(executor, std::move(state), *this);
  }

  void Take(Orders orders) {
    if (closed_) return;
    sent_sum_ = orders.sent_sum;
    delivered_sum_ = orders.delivered_sum;
    max_frame_size_ = orders.max_frame_size;
    signature_check_ = std::move(orders.signature_check);
    for (Orders::Outgoing& outgoing : orders.outgoing) outgoing.SendTo(*line_);
    if (orders.end) line_->EndAfterWrites();
    FollowWindow();
    if (orders.leave) return Leave();
    Written();  // The line says nothing while its peer does not read.
  }

  void Close() {
    closed_ = true;
    if (line_ != nullptr) line_->Close();
  }

 private:
  void Received(RemotingCommand&& command, size_t frame_size) override {
    Collect({std::move(command), frame_size});
  }
  [[nodiscard]] bool TakesRuns() const override { return takes_runs_; }
  [[nodiscard]] const wire::SignatureCheckPtr& signature_check() const override {
    return signature_check_;
  }
  void ReceivedRun(wire::AnyRun run, size_t size) override { Collect({std::move(run), size}); }
  void TurnEnded() override {
    if (!incoming_.empty()) Post();
  }
  void Written() override {
    const size_t believed = reported_outbound_ + (sent_sum_ - reported_sent_sum_);
    const size_t outbound = line_->outbound_bytes();
    const size_t error = std::max(believed, outbound) - std::min(believed, outbound);
    // CONN-27: a peer that has read everything must not seem to have a backlog.
    const bool has_caught_up = outbound == 0 && believed > OutboundBudget::kFreeBytes;
    if (has_caught_up || error > limits_.outbound_error) Post();
  }
  void Ended(const Error& why) override {
    Close();
    Post({.ended = why});
  }
  void Evicted(const Error& why) override {
    Close();
    Post({.ended = why, .is_evicted = true});
  }
  uint32_t MaxFrameSize() const override { return max_frame_size_; }
  [[nodiscard]] bool IsStranger() const override { return false; }  // Strangers don't move.

  void Collect(Report::Incoming&& incoming) {
    if (incoming_.empty()) incoming_.reserve(last_count_);
    received_sum_ += incoming.size;
    incoming_.push_back(std::move(incoming));
    FollowWindow();
  }
  void FollowWindow() { line_->SetPaused(received_sum_ - delivered_sum_ > limits_.window); }

  void Leave() {
    if (!line_->may_leave()) return Post({.stays = true});
    closed_ = true;
    Post({.left = line_->Leave()});
  }

  void Post(Report report = {}) {
    if (!incoming_.empty()) last_count_ = incoming_.size();
    report.incoming = std::exchange(incoming_, {});
    report.sent_sum = reported_sent_sum_ = sent_sum_;
    report.outbound_bytes = reported_outbound_ = closed_ ? 0 : line_->outbound_bytes();
    home_.Post([near = near_, report = std::move(report)]() mutable {
      if (const auto line = near.lock()) line->Take(std::move(report));
    });
  }

  Executor& home_;
  const std::weak_ptr<MovedLine> near_;  // locked on `home_` alone
  const Limits limits_;
  const bool takes_runs_;
  uint32_t max_frame_size_;
  wire::SignatureCheckPtr signature_check_;
  std::shared_ptr<StreamLine> line_;
  bool closed_ = false;

  std::vector<Report::Incoming> incoming_;
  size_t last_count_ = 0;
  uint64_t received_sum_ = 0;
  uint64_t delivered_sum_ = 0;
  uint64_t sent_sum_ = 0;
  uint64_t reported_sent_sum_ = 0;
  size_t reported_outbound_ = 0;
};

void MovedLine::Start(StreamLine::State state) {
  ++line_count_;
  shares_ = state.shares;
  last_received_ = home_.Now();
  far_ = std::make_shared<FarEnd>(home_, weak_from_this(), limits_, owner_);
  HandOver(std::move(state));
}

void MovedLine::HandOver(StreamLine::State state) {
  reported_outbound_ = state.outbound.bytes();
  network_.Post([far = far_, &network = network_, state = std::move(state)]() mutable {
    far->Start(network, std::move(state));
  });
}

void MovedLine::Take(Report report) {
  if (closed()) return;
  reported_sent_sum_ = report.sent_sum;
  reported_outbound_ =
      report.left.has_value() ? report.left->outbound.bytes() : report.outbound_bytes;
  if (!report.incoming.empty()) {
    last_received_ = home_.Now();
    inbox_.push_back(std::move(report.incoming));
  }
  ended_ = std::move(report.ended);
  is_evicted_ = report.is_evicted;
  owner_.Written();
  Deliver();
  if (closed() || (!report.stays && !report.left.has_value())) return;
  if (report.left.has_value() && inbox_.empty()) return GoOnAtHome(*std::move(report.left));
  // Requests wait until answers are written, and the other line has no place for them.
  if (report.left.has_value()) HandOver(*std::move(report.left));
  back_ = nullptr;
  PostSoon();
}

void MovedLine::Return(Back back) {
  if (back_ || paused_ || orders_.end) return;
  orders_.leave = true;
  Post();
  orders_.leave = false;
  back_ = std::move(back);
}

void MovedLine::GoOnAtHome(StreamLine::State state) {
  RMQ_REACHED("remoting: a connection returns from its network executor");
  const Result<void> joined = state.stream->Join(home_);
  if (!joined.has_value()) return owner_.Ended(joined.error());
  std::shared_ptr<StreamLine> line = StreamLine::Start(home_, std::move(state), owner_);
  for (Orders::Outgoing& outgoing : orders_.outgoing) outgoing.SendTo(*line);
  if (orders_.end) line->EndAfterWrites();
  line->SetPaused(paused_);
  Close();
  std::exchange(back_, nullptr)(std::move(line));
}

void MovedLine::Deliver() {
  while (!closed() && !paused_ && !inbox_.empty()) {
    Report::Incoming incoming = std::move(inbox_.front()[next_]);
    if (++next_ == inbox_.front().size()) {
      inbox_.pop_front();
      next_ = 0;
    }
    orders_.delivered_sum += incoming.size;
    if (auto* command = std::get_if<RemotingCommand>(&incoming.content)) {
      owner_.Received(std::move(*command), incoming.size);
    } else {
      owner_.ReceivedRun(std::get<wire::AnyRun>(std::move(incoming.content)), incoming.size);
    }
  }
  if (closed()) return;
  if (ended_.has_value()) return is_evicted_ ? owner_.Evicted(*ended_) : owner_.Ended(*ended_);
  WatchInbox();
  if (orders_.delivered_sum - posted_delivered_sum_ > limits_.window / 4) PostSoon();
  owner_.TurnEnded();
}

// CONN-29. Frames stay in the inbox, and stay charged, while the peer does not read its responses.
void MovedLine::WatchInbox() {
  if (inbox_.empty() || shares_ == nullptr || inbox_watch_.armed()) return;
  inbox_watch_.Arm(home_.Now() + kFrameGracePeriod, [this] { CheckInbox(); });
}

void MovedLine::CheckInbox() {
  const auto has_charged_frame = [&](const std::vector<Report::Incoming>& batch) {
    return std::ranges::any_of(batch, [&](const Report::Incoming& incoming) {
      return incoming.size > shares_->small_frame_bytes;
    });
  };
  if (shares_->waiting_count() == 0 || std::ranges::none_of(inbox_, has_charged_frame)) {
    return WatchInbox();
  }
  owner_.Evicted(Error(ErrorCode::kResourceExhausted,
                       "it does not read its responses, and other clients need the memory of its "
                       "requests"));
}

void MovedLine::SetPaused(bool paused) {
  if (!std::exchange(paused_, paused) || paused) return;
  inbox_watch_.Disarm();
  home_.Defer([line = weak_from_this()] {
    if (const auto keep = line.lock()) keep->Deliver();
  });
}

void MovedLine::Send(RemotingCommand&& command, std::vector<Bytes>&& body) {
  orders_.sent_sum += kHeaderEstimate + command.remark.size() + BodySize(command, body);
  if (orders_.outgoing.empty()) orders_.outgoing.reserve(last_outgoing_count_);
  orders_.outgoing.emplace_back(std::move(command), std::move(body));
  PostSoon();
}

void MovedLine::Appended(size_t size) {
  RMQ_ASSERT(size > 0);
  orders_.sent_sum += size;
  PostSoon();
}

void MovedLine::EndAfterWrites() {
  orders_.end = true;
  PostSoon();
}

// CONN-7: everything that is ready runs before the post.
void MovedLine::PostSoon() {
  if (std::exchange(posts_soon_, true)) return;
  home_.Defer([line = weak_from_this()] {
    if (const auto keep = line.lock()) keep->Post();
  });
}

void MovedLine::Post() {
  posts_soon_ = false;
  if (closed() || back_) return;
  std::vector<Orders::Outgoing> outgoing = std::exchange(orders_.outgoing, {});
  if (!outgoing.empty()) last_outgoing_count_ = outgoing.size();
  Orders orders = orders_;
  orders.outgoing = std::move(outgoing);
  orders.max_frame_size = owner_.MaxFrameSize();
  orders.signature_check = owner_.signature_check();
  posted_delivered_sum_ = orders.delivered_sum;
  network_.Post(
      [far = far_, orders = std::move(orders)]() mutable { far->Take(std::move(orders)); });
}

// The far end goes with the last post to its executor, where its stream belongs.
void MovedLine::Close() {
  if (closed()) return;
  --line_count_;
  Unlink();
  inbox_.clear();
  inbox_watch_.Disarm();
  orders_.outgoing.clear();
  network_.Post([far = std::exchange(far_, nullptr)] { far->Close(); });
}

}  // namespace

struct NetworkExecutors::Thread {
  Executor& executor;
  IntrusiveList<ListNode> lines = {};  // MovedLines
  size_t line_count = 0;
};

// The daemon's executor and its disk keep half of the machine. Beyond 8 they are what limits it.
int32_t NetworkExecutors::CountFor(int32_t processors) {
  return std::clamp((processors - 1) / 2, 0, 8);
}

NetworkExecutors::NetworkExecutors(runtime::Runtime& runtime, std::string_view name,
                                   Options options)
    : options_(options) {
  for (int32_t i = 0; i < options.count; ++i) {
    threads_.push_back(
        std::make_unique<Thread>(runtime.AddExecutor(fmt::format("{}-{}", name, i))));
  }
}

NetworkExecutors::~NetworkExecutors() = default;

void NetworkExecutors::FollowFrameSizes() {
  for (const auto& thread : threads_) {
    for (ListNode* line = thread->lines.first(); line != nullptr;
         line = thread->lines.Next(*line)) {
      static_cast<MovedLine*>(line)->PostSoon();
    }
  }
}

std::vector<size_t> NetworkExecutors::ConnectionCounts() const {
  std::vector<size_t> counts;
  for (const auto& thread : threads_) counts.push_back(thread->line_count);
  return counts;
}

std::shared_ptr<AwayLine> NetworkExecutors::Adopt(StreamLine::State state, Executor& home,
                                                  Line::Owner& owner, size_t max_outbound_bytes) {
  RMQ_REACHED("remoting: a connection moves to a network executor");
  Thread& thread =
      **std::ranges::min_element(threads_, {}, [](const auto& each) { return each->line_count; });
  const auto line = std::make_shared<MovedLine>(home, thread.executor, thread.line_count, owner,
                                                Limits(max_outbound_bytes));
  thread.lines.PushBack(*line);
  line->Start(std::move(state));
  return line;
}

}  // namespace rmq::remoting

#include "http2/session.h"

#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>

#include "base/assert.h"

namespace rmq::http2 {
namespace {

constexpr int32_t kStreamWindow = 256 << 10;
constexpr int32_t kConnectionWindow = 16 << 20;
constexpr uint32_t kMostHeaderBytes = 16 << 10;
constexpr size_t kHeaderOverhead = 32;  // RFC 9113, 6.5.2
constexpr size_t kReadSize = 64 << 10;
constexpr int kReadsInATurn = 4;
constexpr size_t kWriteSize = 128 << 10;
constexpr int kWritesInATurn = 8;
constexpr seconds kWatchInterval{5};
// While the share of unread responses is used up, a peer has this long to read what waits for it.
constexpr seconds kTimeToRead{1};
// So much may wait on a connection without counting as a backlog.
constexpr size_t kFreeUnsentBytes = 16 << 10;
// A stalled store makes a busy client cancel thousands of calls at once.
constexpr int64_t kResetBurst = 5000;
constexpr int64_t kResetsPerWatch = 1000;
constexpr std::string_view kGrpcContentType = "application/grpc";
constexpr std::string_view kGzipEncoding = "gzip";
constexpr size_t kUsualHeaderText = 160;

nghttp2_nv Field(std::string_view name, std::string_view value,
                 uint8_t flags = NGHTTP2_NV_FLAG_NONE) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

// nghttp2 does not copy it. REQUIRES: both have static storage, and `name` is in lower case.
nghttp2_nv StaticField(std::string_view name, std::string_view value) {
  return Field(name, value, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

std::string_view TextOf(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

bool EndsStream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

// --- what nghttp2 calls ---

struct Session::Callbacks {
  static Session& Of(void* session) { return *static_cast<Session*>(session); }
  static int Outcome(const Session& self) {
    return self.fault_.has_value() || self.closed_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
  }

  static int BeginHeaders(nghttp2_session*, const nghttp2_frame* frame, void* session) {
    Session& self = Of(session);
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    auto call = std::make_shared<Call>(self, frame->hd.stream_id);
    call->awaited_since_ = self.executor_.Now();
    self.recent_ =
        self.calls_.emplace_hint(self.calls_.end(), frame->hd.stream_id, std::move(call));
    return 0;
  }

  static int Header(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                    size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                    void* session) {
    Session& self = Of(session);
    const auto call = self.Locate(frame->hd.stream_id);
    const bool fits =
        call == self.calls_.end() ||
        self.TakeHeader(*call->second, TextOf(name, name_size), TextOf(value, value_size));
    return fits ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }

  static int Data(nghttp2_session* codec, uint8_t, int32_t id, const uint8_t* data, size_t size,
                  void* session) {
    Session& self = Of(session);
    // Only streams are held back: calls that wait must not starve those that are admitted.
    nghttp2_session_consume_connection(codec, size);
    const CallPtr call = self.Find(id);
    if (call != nullptr) self.TakeData(call, TextOf(data, size));
    return Outcome(self);
  }

  static int Received(nghttp2_session*, const nghttp2_frame* frame, void* session) {
    Session& self = Of(session);
    const CallPtr call = self.Find(frame->hd.stream_id);
    if (frame->hd.type == NGHTTP2_RST_STREAM && self.role_ == Role::kServer) {
      self.CountReset();
      if (call == nullptr || call->end_sent_)
        self.handler_.AnswerDropped(self, frame->hd.stream_id);
    }
    if (call == nullptr) return Outcome(self);
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      self.Begin(call);
    }
    if (EndsStream(*frame)) {
      call->peer_finished_ = true;
      self.Deliver(call);
    }
    return Outcome(self);
  }

  static int Sent(nghttp2_session* codec, const nghttp2_frame* frame, void* session) {
    Session& self = Of(session);
    if (frame->hd.type == NGHTTP2_RST_STREAM && frame->rst_stream.error_code != NGHTTP2_NO_ERROR &&
        self.role_ == Role::kServer) {
      self.CountReset();
    }
    const CallPtr call = EndsStream(*frame) ? self.Find(frame->hd.stream_id) : nullptr;
    if (call == nullptr) return Outcome(self);
    call->end_sent_ = true;
    // RFC 9113, 8.1: the rest of the request is not needed.
    if (self.role_ == Role::kServer && !call->peer_finished_) {
      nghttp2_submit_rst_stream(codec, NGHTTP2_FLAG_NONE, call->id_, NGHTTP2_NO_ERROR);
    }
    return Outcome(self);
  }

  static int StreamClosed(nghttp2_session*, int32_t id, uint32_t, void* session) {
    Session& self = Of(session);
    if (const CallPtr call = self.Find(id)) self.End(call);
    return Outcome(self);
  }

  static ssize_t Output(nghttp2_session* codec, int32_t id, uint8_t* into, size_t size,
                        uint32_t* flags, nghttp2_data_source*, void* session) {
    Session& self = Of(session);
    const CallPtr call = self.Find(id);
    if (call == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const auto taken = static_cast<ssize_t>(self.TakeOutput(*call, {into, size}));
    if (!call->outbox_.empty() || !call->finishing_) {
      return taken > 0 ? taken : ssize_t{NGHTTP2_ERR_DEFERRED};
    }
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (self.role_ == Role::kClient) return taken;
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    const fmt::format_int status(static_cast<int>(call->status_));
    const std::array trailers = {Field("grpc-status", status.c_str()),
                                 Field("grpc-message", call->status_message_)};
    nghttp2_submit_trailer(codec, id, trailers.data(), call->status_message_.empty() ? 1 : 2);
    return taken;
  }

  static void* Reallocate(void* old, size_t size, void* session) {
    const Session& self = Of(session);
    RMQ_ASSERT(old != self.frame_buffer_->data());
    const bool is_frame_buffer =
        self.codec_ == nullptr && old == nullptr && size == self.frame_buffer_->size();
    return is_frame_buffer ? self.frame_buffer_->data() : std::realloc(old, size);
  }

  static void Free(void* memory, void* session) {
    if (memory != Of(session).frame_buffer_->data()) std::free(memory);
  }

  static nghttp2_session* MakeCodec(Session& self) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* option = nullptr;
    RMQ_ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0);
    RMQ_ASSERT(nghttp2_option_new(&option) == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, BeginHeaders);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, Header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Received);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, StreamClosed);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    // Its limit on resets reads the system's clock. CountReset takes its place.
    nghttp2_option_set_stream_reset_rate_limit(option, UINT64_MAX, UINT64_MAX);
    // A client's session leaves its preface in the buffer until the first write.
    nghttp2_mem memory{
        .mem_user_data = &self,
        .malloc = [](size_t size, void*) { return std::malloc(size); },
        .free = Free,
        .calloc = [](size_t count, size_t size, void*) { return std::calloc(count, size); },
        .realloc = Reallocate};
    nghttp2_session* codec = nullptr;
    const int made = self.role_ == Role::kServer
                         ? nghttp2_session_server_new3(&codec, callbacks, &self, option, &memory)
                         : nghttp2_session_client_new2(&codec, callbacks, &self, option);
    RMQ_ASSERT(made == 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return codec;
  }
};

// --- Call ---

Call::Call(Session& session, int32_t id)
    : session_(&session),
      session_id_(session.id_),
      budget_(session.options_.budget),
      id_(id),
      began_(session.executor_.Now()),
      kept_names_(session.options_.kept_headers) {}

Call::~Call() {
  budget_->used -= charged_bytes_;
}

std::string_view Call::Header(std::string_view name) const {
  const auto kept = std::ranges::find(kept_names_, name);
  if (kept == kept_names_.end()) return {};
  return TextAt(kept_[kept - kept_names_.begin()].value_or(Range()));
}

// REQUIRES: all kept texts have no more than kMostHeaderBytes together.
Call::Range Call::Keep(std::string_view value) {
  static_assert(kMostHeaderBytes <= UINT16_MAX);
  if (header_text_.empty()) header_text_.reserve(kUsualHeaderText);
  const Range range{static_cast<uint16_t>(header_text_.size()),
                    static_cast<uint16_t>(value.size())};
  header_text_ += value;
  return range;
}

Endpoint Call::peer() const {
  return session_ == nullptr ? Endpoint() : session_->peer();
}

// The second half of the share is kept for the peers that have no backlog.
bool Call::has_room() const {
  if (session_ == nullptr) return false;
  const size_t unsent = session_->unsent_bytes_;
  return unsent < session_->options_.max_unsent_bytes / 2 &&
         budget_->unread <= budget_->unread_limit() / (unsent > kFreeUnsentBytes ? 2 : 1);
}

void Call::BeginStreaming() {
  if (finished()) return;
  awaited_since_ = kNever;
  Respond();
}

// Makes nghttp2 ask for the outbox.
void Call::Respond() {
  session_->ScheduleFlush();
  if (std::exchange(responded_, true)) {
    nghttp2_session_resume_data(session_->codec_, id_);
    return;
  }
  const std::array headers = {StaticField(":status", "200"),
                              StaticField("content-type", kGrpcContentType),
                              StaticField("grpc-accept-encoding", kGzipEncoding)};
  const size_t count = headers.size() - (encoding_ == Encoding::kIdentity ? 1 : 0);
  const nghttp2_data_provider output{.read_callback = Session::Callbacks::Output};
  nghttp2_submit_response(session_->codec_, id_, headers.data(), count, &output);
}

void Call::Write(std::string messages) {
  if (finished() || messages.empty()) return;
  if (session_->unsent_bytes_ == 0) session_->last_progress_ = session_->executor_.Now();
  // Not every writer asks for room, so far beyond the share a peer gets no time to read.
  const bool is_overdrawn = budget_->unread > 2 * budget_->unread_limit();
  const size_t most = is_overdrawn ? kStreamWindow : session_->options_.max_unsent_bytes;
  if (session_->unsent_bytes_ > most) {
    session_->fault_ = Error(ErrorCode::kResourceExhausted, "the peer does not read its responses");
  }
  session_->unsent_bytes_ += messages.size();
  budget_->unread += messages.size();
  outbox_.push_back(std::move(messages));
  if (!session_->reading_watch_.armed()) session_->WatchReading();
  Respond();
}

void Call::Finish(GrpcStatus status, std::string_view message) {
  if (finished()) return;
  finishing_ = true;
  status_ = status;
  if (!message.empty()) status_message_ = EscapeGrpcMessage(message);
  if (session_->role_ == Session::Role::kServer) session_->StopReceiving(*this);
  if (responded_) return Respond();
  const fmt::format_int number(static_cast<int>(status));
  const std::array headers = {Field(":status", "200"), Field("content-type", kGrpcContentType),
                              Field("grpc-status", number.c_str()),
                              Field("grpc-message", status_message_),
                              Field("grpc-accept-encoding", kGzipEncoding)};
  const size_t count = headers.size() - (encoding_ == Encoding::kIdentity ? 1 : 0);
  nghttp2_submit_response(session_->codec_, id_, headers.data(), count, nullptr);
  session_->ScheduleFlush();
}

void Call::Cancel() {
  if (session_ == nullptr) return;
  finishing_ = true;
  session_->StopReceiving(*this);
  nghttp2_submit_rst_stream(session_->codec_, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
  session_->ScheduleFlush();
}

void Call::MarkAuthenticated() {
  if (session_ != nullptr) session_->authenticated_ = true;
}

// --- beginning and end ---

Session::Session(runtime::Executor& executor, Role role, std::unique_ptr<runtime::Stream> stream,
                 CallHandler& handler, const SessionOptions& options)
    : executor_(executor),
      role_(role),
      id_(executor.NextNumber()),
      stream_(std::move(stream)),
      handler_(handler),
      options_(options),
      frame_buffer_(options.frame_buffer),
      resets_left_(kResetBurst),
      watch_(executor),
      reading_watch_(executor),
      last_received_(executor.Now()),
      last_progress_(executor.Now()) {}

Session::~Session() {
  for (const auto& [id, call] : calls_) call->session_ = nullptr;
  nghttp2_session_del(codec_);
}

std::shared_ptr<Session> Session::Start(runtime::Executor& executor, Role role,
                                        std::unique_ptr<runtime::Stream> stream,
                                        CallHandler& handler, const SessionOptions& options) {
  RMQ_ASSERT(options.kept_headers.size() <= kMostKeptHeaders);
  std::shared_ptr<Session> self(new Session(executor, role, std::move(stream), handler, options));
  self->codec_ = Callbacks::MakeCodec(*self);
  const std::array<nghttp2_settings_entry, 4> settings = {
      {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options.max_calls},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindow},
       {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMostHeaderBytes},
       {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}}};
  nghttp2_submit_settings(self->codec_, NGHTTP2_FLAG_NONE, settings.data(),
                          settings.size() - (role == Role::kServer ? 1 : 0));
  nghttp2_session_set_local_window_size(self->codec_, NGHTTP2_FLAG_NONE, 0, kConnectionWindow);
  self->stream_->WhenReadable([session = self.get()] { session->Read(); });
  self->watch_.Arm(executor.Now() + kWatchInterval, [session = self.get()] { session->Watch(); });
  self->ScheduleFlush();
  return self;
}

Result<CallPtr> Session::Open(std::string_view path, Headers headers) {
  RMQ_ASSERT(role_ == Role::kClient);
  if (closed_ || nghttp2_session_check_request_allowed(codec_) == 0) {
    return Fail(ErrorCode::kClosed, "the connection takes no more calls");
  }
  const std::string authority = peer().ToString();
  std::vector fields = {Field(":method", "POST"), Field(":scheme", "http"),
                        Field(":path", path),     Field(":authority", authority),
                        Field("te", "trailers"),  Field("content-type", kGrpcContentType)};
  for (const auto& [name, value] : headers) fields.push_back(Field(name, value));
  const nghttp2_data_provider output{.read_callback = Callbacks::Output};
  const int32_t id =
      nghttp2_submit_request(codec_, nullptr, fields.data(), fields.size(), &output, nullptr);
  if (id < 0) return Fail(ErrorCode::kClosed, nghttp2_strerror(id));
  auto call = std::make_shared<Call>(*this, id);
  call->path_ = call->Keep(path);
  call->responded_ = true;
  calls_.emplace(id, call);
  ScheduleFlush();
  return call;
}

void Session::Drain() {
  if (closed_) return;
  nghttp2_submit_goaway(codec_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(codec_),
                        NGHTTP2_NO_ERROR, nullptr, 0);
  ScheduleFlush();
}

void Session::Close(const Error& why) {
  if (std::exchange(closed_, true)) return;
  const std::shared_ptr<Session> keep = shared_from_this();
  watch_.Disarm();
  reading_watch_.Disarm();
  stream_->WhenReadable(nullptr);
  stream_->WhenWritable(nullptr);
  if (ends_at_ == kNever) stream_->Abort();  // Else its destructor lets the last bytes leave.
  while (!calls_.empty()) End(CallPtr(calls_.begin()->second));
  handler_.SessionEnded(*this, why);
}

void Session::End(const CallPtr& call) {
  StopReceiving(*call);
  admitted_bytes_ -= std::exchange(call->admitted_bytes_, 0);
  size_t unsent = 0;
  for (const std::string& part : std::exchange(call->outbox_, {})) unsent += part.size();
  unsent -= std::exchange(call->outbox_taken_, 0);
  unsent_bytes_ -= unsent;
  owed_bytes_ -= std::min(owed_bytes_, unsent);
  call->budget_->unread -= unsent;
  call->session_ = nullptr;
  calls_.erase(Locate(call->id_));
  recent_ = calls_.end();
  has_cut_a_call_ |= !call->end_sent_;
  if (!unadmitted_.empty()) ScheduleFlush();
  handler_.CallEnded(*call, call->end_sent_);
  if (call->over_) std::exchange(call->over_, nullptr)(call->end_sent_);
}

void Session::Watch() {
  const Tick now = executor_.Now();
  if (now >= ends_at_ || now - last_received_ >= options_.idle_timeout) {
    return Close(Error(ErrorCode::kDeadlineExceeded, "the peer is silent"));
  }
  if ((unsent_bytes_ > 0 || write_blocked_) && now - last_progress_ >= options_.message_timeout) {
    return Close(Error(ErrorCode::kDeadlineExceeded, "the peer does not read its responses"));
  }
  watch_.Arm(now + kWatchInterval, [this] { Watch(); });
  resets_left_ = std::min(resets_left_ + kResetsPerWatch, kResetBurst);
  if (now - last_received_ >= options_.idle_timeout / 2) {
    nghttp2_submit_ping(codec_, NGHTTP2_FLAG_NONE, nullptr);
    ScheduleFlush();
  }
  for (const auto& [id, call] : calls_) {
    if (now < call->awaited_since_ + options_.message_timeout) continue;
    Refuse(*call, GrpcStatus::kDeadlineExceeded, "the message has not arrived in time");
  }
}

// PROXY-22. Each session judges itself, because the others may belong to other threads.
void Session::WatchReading() {
  if (closed_ || unsent_bytes_ <= kFreeUnsentBytes) return;
  owed_bytes_ = unsent_bytes_ - kFreeUnsentBytes;
  reading_watch_.Arm(executor_.Now() + kTimeToRead, [this] {
    const Budget& budget = *options_.budget;
    if (owed_bytes_ == 0 || budget.unread <= budget.unread_limit()) return WatchReading();
    Close(Error(ErrorCode::kResourceExhausted, "the peer does not read its responses"));
  });
}

size_t Session::BufferedBytes() const {
  size_t bytes = unsent_bytes_ + encoded_.size();
  for (const auto& [id, call] : calls_) bytes += call->charged_bytes_;
  return bytes;
}

// --- receiving ---

// nghttp2 makes several callbacks in a row for one stream, and about 20 for its headers.
Session::Calls::iterator Session::Locate(int32_t id) {
  if (recent_ == calls_.end() || recent_->first != id) recent_ = calls_.find(id);
  return recent_;
}

CallPtr Session::Find(int32_t id) {
  const auto found = Locate(id);
  return found == calls_.end() ? nullptr : found->second;
}

void Session::Read() {
  const std::shared_ptr<Session> keep = shared_from_this();
  std::array<uint8_t, kReadSize> scratch;  // on the scheduler's stack
  for (int i = 0; i < kReadsInATurn; ++i) {
    const Result<size_t> read = stream_->TryRead(std::as_writable_bytes(std::span(scratch)));
    if (!read.has_value() && read.error().code() == ErrorCode::kWouldBlock) break;
    if (!read.has_value()) return Close(read.error());
    peer_closed_ = *read == 0;
    if (peer_closed_) return Close(Error(ErrorCode::kClosed, "the peer has closed the connection"));
    last_received_ = executor_.Now();
    if (ends_at_ != kNever) continue;
    const ssize_t taken = nghttp2_session_mem_recv(codec_, scratch.data(), *read);
    if (closed_) return;
    if (fault_.has_value()) return Close(*fault_);
    if (taken < 0) {
      return Close(Error(ErrorCode::kCorruption, nghttp2_strerror(static_cast<int>(taken))));
    }
    if (nghttp2_session_get_outbound_queue_size(codec_) > size_t{4} * options_.max_calls) {
      return Close(Error(ErrorCode::kResourceExhausted, "the peer does not read its responses"));
    }
    if (*read < scratch.size()) break;
  }
  ScheduleFlush();
  stream_->WhenReadable([this] { Read(); });
}

// False: the headers are too large.
bool Session::TakeHeader(Call& call, std::string_view name, std::string_view value) {
  call.header_bytes_ += name.size() + value.size() + kHeaderOverhead;
  if (call.header_bytes_ > kMostHeaderBytes) return false;
  if (name == "content-type") {
    call.is_grpc_ = value.starts_with(kGrpcContentType);
    return true;
  }
  if (name == "grpc-encoding" && value != "identity") {
    call.encoding_ = value == kGzipEncoding ? Call::Encoding::kGzip : Call::Encoding::kUnknown;
    return true;
  }
  if (name == "grpc-timeout") {
    const std::optional<nanoseconds> timeout = ParseGrpcTimeout(value);
    if (timeout.has_value()) call.deadline_ = executor_.Now() + *timeout;
    return true;
  }
  if (name == ":path") {
    call.path_ = call.Keep(value);
  } else if (const auto kept = std::ranges::find(options_.kept_headers, name);
             kept != options_.kept_headers.end()) {
    std::optional<Call::Range>& first = call.kept_[kept - options_.kept_headers.begin()];
    if (!first.has_value()) first = call.Keep(value);
  } else {
    return true;
  }
  call.charged_bytes_ += value.size();
  call.budget_->used += value.size();
  return true;
}

void Session::Begin(const CallPtr& call) {
  // The call itself and nghttp2's stream count too: a peer may open many and send nothing.
  constexpr size_t kBytesOfACall = 1024;
  call->charged_bytes_ += kBytesOfACall;
  call->budget_->used += kBytesOfACall;
  if (call->budget_->spent()) return Refuse(*call, GrpcStatus::kResourceExhausted, "out of memory");
  if (call->is_grpc_) return handler_.CallBegan(call);
  call->finishing_ = true;
  StopReceiving(*call);
  const nghttp2_nv status = Field(":status", "415");
  nghttp2_submit_response(codec_, call->id_, &status, 1, nullptr);
}

void Session::TakeData(const CallPtr& call, std::string_view data) {
  if (role_ == Role::kServer && call->finishing_) return;
  if (call->awaited_since_ == kNever) call->awaited_since_ = executor_.Now();
  call->charged_bytes_ += data.size();
  call->budget_->used += data.size();
  call->withheld_bytes_ += data.size();
  withheld_bytes_ += data.size();
  if (call->budget_->spent()) return Refuse(*call, GrpcStatus::kResourceExhausted, "out of memory");
  Deliver(call, data);
  if (call->linked() && withheld_bytes_ > options_.max_admitted_bytes) {
    Refuse(*call, GrpcStatus::kResourceExhausted, "too many requests wait on this connection");
  }
}

bool Session::Receives(const Call& call) const {
  return call.session_ != nullptr && (role_ == Role::kClient || !call.finishing_);
}

// Hands the whole messages of the inbox and of `data` on, and then the peer's end. A message that
// has come in one piece is not copied.
void Session::Deliver(const CallPtr& call, std::string_view data) {
  std::string held = std::exchange(call->inbox_, {});
  if (!held.empty()) data = held.append(data);
  const bool goes_on = DeliverMessages(call, data);
  if (!Receives(*call)) return;
  if (!data.empty())
    call->inbox_ = data.size() == held.size() ? std::move(held) : std::string(data);
  if (!goes_on || !call->peer_finished_) return;
  if (call->inbox_.empty()) return handler_.PeerFinished(call);
  Refuse(*call, GrpcStatus::kInternal, "the stream ends inside a message");
}

// Leaves in `data` what has to be kept. False: a message waits for its admission, or is refused.
bool Session::DeliverMessages(const CallPtr& call, std::string_view& data) {
  while (Receives(*call) && data.size() >= kMessagePrefixSize) {
    const size_t size = LoadBigEndian<uint32_t>(AsBytes(data).data() + 1);
    const std::optional<size_t> counted = SizeToAdmit(*call, data, size);
    if (!counted.has_value()) {
      data = {};
      return false;
    }
    if (!call->admitted_ && !Admit(*call, kMessagePrefixSize + *counted)) return false;
    OpenWindow(*call);
    if (data.size() < kMessagePrefixSize + size) break;
    const bool is_packed = data.front() != 0;
    std::string_view message = data.substr(kMessagePrefixSize, size);
    data.remove_prefix(kMessagePrefixSize + size);
    call->admitted_ = false;
    call->awaited_since_ = data.empty() ? kNever : executor_.Now();
    std::optional<std::string> unpacked;
    if (is_packed) {
      unpacked = Unpack(*call, message);
      if (!unpacked.has_value()) {
        data = {};
        return false;
      }
      message = *unpacked;
    }
    ++call->message_count_;
    handler_.MessageArrived(call, message);
  }
  return true;
}

// What the first message of `data` counts as, if its prefix says `size`. Empty: it is refused.
std::optional<size_t> Session::SizeToAdmit(Call& call, std::string_view data, size_t size) {
  const bool is_packed = data.front() != 0;
  if (is_packed && call.encoding_ != Call::Encoding::kGzip) {
    Refuse(call,
           call.encoding_ == Call::Encoding::kUnknown ? GrpcStatus::kUnimplemented
                                                      : GrpcStatus::kInternal,
           "the message is compressed, and grpc-encoding is not gzip");
    return std::nullopt;
  }
  const std::string_view arrived = data.substr(kMessagePrefixSize, size);
  const bool is_whole = arrived.size() == size;
  if (is_packed && is_whole) size = std::max(size, ClaimedSizeOfGzip(arrived));
  if (size > options_.max_message_bytes) {
    Refuse(call, GrpcStatus::kResourceExhausted,
           fmt::format("the message has {} bytes, and the limit is {}", size,
                       options_.max_message_bytes));
    return std::nullopt;
  }
  // Only its end tells how large it becomes, so no more than four such messages arrive at a time.
  return is_packed && !is_whole ? std::max(size, options_.max_admitted_bytes / 4) : size;
}

// PROXY-31: from now on the admitted message counts with its unpacked size. Empty: it is refused.
std::optional<std::string> Session::Unpack(Call& call, std::string_view packed) {
  const size_t size = ClaimedSizeOfGzip(packed);
  const size_t growth = size - std::min(size, packed.size());
  admitted_bytes_ -=
      std::exchange(call.admitted_bytes_, kMessagePrefixSize + packed.size() + growth);
  admitted_bytes_ += call.admitted_bytes_;
  call.charged_bytes_ += growth;
  call.budget_->used += growth;
  if (call.budget_->spent()) {
    Refuse(call, GrpcStatus::kResourceExhausted, "out of memory");
    return std::nullopt;
  }
  std::optional<std::string> plain = Gunzip(packed, size);
  if (plain.has_value() && plain->size() == size) return plain;
  Refuse(call, GrpcStatus::kInternal, "the message can't be unpacked as gzip");
  return std::nullopt;
}

// A message counts until the next one of its call begins, or the call is over. False: it waits.
bool Session::Admit(Call& call, size_t size) {
  const size_t before = std::exchange(call.admitted_bytes_, 0);
  admitted_bytes_ -= before;
  call.charged_bytes_ -= before;
  call.budget_->used -= before;
  const bool is_next = unadmitted_.empty() || &unadmitted_.front() == &call;
  // A small one, such as a heartbeat or an ack, does not wait behind large ones.
  constexpr size_t kSmall = 1024;
  const bool fits = admitted_bytes_ == 0 || admitted_bytes_ + size <= options_.max_admitted_bytes;
  if (role_ == Role::kServer && size > kSmall && !(is_next && fits)) {
    if (!call.linked()) unadmitted_.PushBack(call);
    return false;
  }
  call.Unlink();
  call.admitted_ = true;
  call.admitted_bytes_ = size;
  admitted_bytes_ += size;
  if (size > kStreamWindow && !call.peer_finished_) {
    nghttp2_session_set_local_window_size(codec_, NGHTTP2_FLAG_NONE, call.id_,
                                          static_cast<int32_t>(size));
  }
  return true;
}

void Session::AdmitWaiting() {
  while (!unadmitted_.empty() && !closed_) {
    const CallPtr call = Find(unadmitted_.front().id_);
    Deliver(call);
    if (call->linked()) return;
  }
}

void Session::OpenWindow(Call& call) {
  const size_t size = std::exchange(call.withheld_bytes_, 0);
  withheld_bytes_ -= size;
  if (size > 0) nghttp2_session_consume_stream(codec_, call.id_, size);
}

void Session::Refuse(Call& call, GrpcStatus status, std::string_view why) {
  if (role_ == Role::kClient) return call.Cancel();
  call.Finish(status, why);
}

void Session::StopReceiving(Call& call) {
  call.Unlink();
  call.awaited_since_ = kNever;
  withheld_bytes_ -= std::exchange(call.withheld_bytes_, 0);
  std::string().swap(call.inbox_);
}

void Session::CountReset() {
  if (--resets_left_ < 0)
    fault_ = Error(ErrorCode::kResourceExhausted, "too many streams are reset");
}

// --- sending ---

// All that is ready runs before the flush, so that its answers leave in one write.
void Session::ScheduleFlush() {
  if (closed_ || std::exchange(flush_scheduled_, true)) return;
  executor_.Defer([session = weak_from_this()] {
    const std::shared_ptr<Session> keep = session.lock();
    if (keep == nullptr) return;
    keep->flush_scheduled_ = false;
    keep->Flush();
  });
}

void Session::Flush() {
  AdmitWaiting();
  if (closed_) return;
  if (fault_.has_value()) return Close(*fault_);
  if (write_blocked_ || ends_at_ != kNever) return;
  for (int i = 0; i < kWritesInATurn && Encode(); ++i) {
    const Slice frames = AsBytes(encoded_);
    const Result<size_t> written = stream_->TryWrite({&frames, 1});
    if (!written.has_value() && written.error().code() == ErrorCode::kWouldBlock) break;
    if (!written.has_value()) return Close(written.error());
    encoded_.erase(0, *written);
  }
  if (Encode()) {
    if (unsent_bytes_ == 0) last_progress_ = executor_.Now();
    write_blocked_ = true;
    stream_->WhenWritable([this] {
      const std::shared_ptr<Session> keep = shared_from_this();
      write_blocked_ = false;
      Flush();
    });
    return;
  }
  encoded_.shrink_to_fit();
  if (closed_ || nghttp2_session_want_read(codec_) != 0) return;
  // After a GOAWAY. Closing with unread bytes would reset the connection, and lose it.
  ends_at_ = executor_.Now() + kWatchInterval;
  stream_->CloseWrite();
  while (!calls_.empty()) End(CallPtr(calls_.begin()->second));
}

// False: there is nothing to write.
bool Session::Encode() {
  while (!closed_ && encoded_.size() < kWriteSize) {
    const uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(codec_, &frame);
    if (size < 0) {
      Close(
          fault_.value_or(Error(ErrorCode::kCorruption, nghttp2_strerror(static_cast<int>(size)))));
    }
    if (size <= 0) break;
    if (encoded_.empty()) {
      encoded_.reserve(static_cast<size_t>(size) + std::min(2 * unsent_bytes_, kWriteSize));
    }
    encoded_ += TextOf(frame, static_cast<size_t>(size));
  }
  return !closed_ && !encoded_.empty();
}

size_t Session::TakeOutput(Call& call, std::span<uint8_t> into) {
  size_t taken = 0;
  auto part = call.outbox_.begin();
  while (part != call.outbox_.end() && taken < into.size()) {
    const size_t count = std::min(into.size() - taken, part->size() - call.outbox_taken_);
    std::memcpy(into.data() + taken, part->data() + call.outbox_taken_, count);
    taken += count;
    call.outbox_taken_ += count;
    if (call.outbox_taken_ < part->size()) break;
    call.outbox_taken_ = 0;
    ++part;
  }
  call.outbox_.erase(call.outbox_.begin(), part);
  unsent_bytes_ -= taken;
  owed_bytes_ -= std::min(owed_bytes_, taken);
  call.budget_->unread -= taken;
  if (taken > 0) last_progress_ = executor_.Now();
  return taken;
}

}  // namespace rmq::http2

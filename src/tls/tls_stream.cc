#include "tls/tls_stream.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "base/assert.h"

namespace rmq::tls {
namespace {

using runtime::Stream;

constexpr size_t kMostTakenAtOnce = 128 * 1024;
// A peer that asks for new keys and reads nothing makes records pile up.
constexpr size_t kMostUnwritten = 4 * kMostTakenAtOnce;
constexpr size_t kHandshakeReadSize = 8 * 1024;

class TlsStream final : public Stream {
 public:
  TlsStream(runtime::Executor& executor, SSL* ssl, std::unique_ptr<Stream> inner)
      : inner_(std::move(inner)), ssl_(ssl), executor_(&executor) {
    read_soon_.emplace(executor);
  }
  ~TlsStream() override { SSL_free(ssl_); }

  bool Attach(bool serves);
  void SendHello();
  Result<void> ShakeHands(Context& ctx, HandshakeOptions options);

  Result<size_t> TryRead(std::span<std::byte> into) override;
  Result<size_t> TryWrite(std::span<const Slice> from) override;
  void WhenReadable(UniqueFunction<void()> ready) override;
  void WhenWritable(UniqueFunction<void()> ready) override {
    writable_ = std::move(ready);
    ArmWrite();
  }
  void CloseWrite() override;
  void Abort() override {
    failure_ = Error(ErrorCode::kClosed);
    unwritten_.clear();
    inner_->Abort();
    ArmWrite();
  }
  void Leave() override {
    read_soon_.reset();
    writable_ = nullptr;
    inner_->Leave();
  }
  Result<void> Join(runtime::Executor& executor) override {
    RMQ_TRY(inner_->Join(executor));
    executor_ = &executor;
    read_soon_.emplace(executor);
    ArmWrite();
    return {};
  }
  Endpoint local() const override { return inner_->local(); }
  Endpoint peer() const override { return inner_->peer(); }
  bool encrypted() const override { return SSL_is_server(ssl_) == 1 && established(); }

 private:
  static const BIO_METHOD* Method();
  static int ReadRecords(BIO* bio, char* into, size_t size, size_t* read);
  static int WriteRecords(BIO* bio, const char* from, size_t size, size_t* written);
  Result<void> StepHandshake(Context& ctx, runtime::Semaphore* turns);
  Result<void> ReadHandshake(Context& ctx);
  void NoteFailure(int result);
  void Flush();
  void ArmWrite();
  bool established() const { return established_ || SSL_is_init_finished(ssl_) == 1; }

  const std::unique_ptr<Stream> inner_;
  SSL* const ssl_;
  runtime::Executor* executor_;
  std::optional<runtime::Timer> read_soon_;
  UniqueFunction<void()> writable_;
  std::string received_;   // read from inner_ for a handshake, and not yet given to OpenSSL
  std::string unwritten_;  // records that inner_ has not taken yet
  std::optional<Error> failure_;
  std::optional<Error> write_failure_;  // of inner_. Records that have arrived can still be read.
  bool established_ = false;
  bool drained_ = false;   // The last read of inner_ was short: another would find nothing.
  bool has_more_ = false;  // OpenSSL may hold bytes of which inner_ will not tell.
  bool ended_ = false;
  bool closes_ = false;
};

const BIO_METHOD* TlsStream::Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "stream");
    BIO_meth_set_read_ex(made, ReadRecords);
    BIO_meth_set_write_ex(made, WriteRecords);
    BIO_meth_set_ctrl(made, [](BIO* bio, int command, long, void*) -> long {
      if (command != BIO_CTRL_EOF) return command == BIO_CTRL_FLUSH ? 1 : 0;
      return static_cast<TlsStream*>(BIO_get_data(bio))->ended_ ? 1 : 0;
    });
    return made;
  }();
  return method;
}

bool TlsStream::Attach(bool serves) {
  BIO* bio = BIO_new(Method());
  if (bio == nullptr) return false;
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (serves) {
    SSL_set_accept_state(ssl_);
  } else {
    SSL_set_connect_state(ssl_);
  }
  return true;
}

void TlsStream::SendHello() {
  drained_ = true;
  NoteFailure(SSL_do_handshake(ssl_));
  Flush();
}

// No callback is armed meanwhile, so the offloaded step has this object to itself.
Result<void> TlsStream::ShakeHands(Context& ctx, HandshakeOptions options) {
  received_ = std::move(options.received);
  drained_ = true;  // OpenSSL must not reach inner_ from another thread.
  if (SSL_is_server(ssl_) == 1) RMQ_TRY(ReadHandshake(ctx));
  for (;;) {
    RMQ_TRY(StepHandshake(ctx, options.turns));
    const std::string records = std::exchange(unwritten_, {});
    const Result<void> written = runtime::WriteFully(ctx, *inner_, AsBytes(records));
    if (failure_.has_value() || ended_) {
      inner_->CloseWrite();  // The peer is to get the alert.
      return Fail(failure_.value_or(Error(ErrorCode::kConnectionReset, "TLS: the peer gave up")));
    }
    RMQ_TRY(written);
    if (established()) break;
    RMQ_TRY(ReadHandshake(ctx));
  }
  established_ = true;
  has_more_ = true;  // The first records may have come with the last of the handshake.
  return {};
}

Result<void> TlsStream::StepHandshake(Context& ctx, runtime::Semaphore* turns) {
  if (turns != nullptr) RMQ_TRY(turns->Acquire(ctx));
  ctx.executor().Offload(ctx, [this] {
    ERR_clear_error();
    NoteFailure(SSL_do_handshake(ssl_));
  });
  if (turns != nullptr) turns->Release();
  return {};
}

Result<void> TlsStream::ReadHandshake(Context& ctx) {
  std::string bytes(kHandshakeReadSize, '\0');
  const Result<size_t> read =
      runtime::ReadSome(ctx, *inner_, std::as_writable_bytes(std::span(bytes)));
  if (!read.has_value() && read.error().code() != ErrorCode::kConnectionReset) {
    return Fail(read.error());
  }
  if (read.value_or(0) == 0) {
    return Fail(ErrorCode::kConnectionReset,
                fmt::format("TLS: the peer has ended the connection during the handshake{}",
                            SSL_is_server(ssl_) == 1 ? "" : "; its port may have no TLS"));
  }
  received_.append(bytes, 0, *read);
  return {};
}

int TlsStream::ReadRecords(BIO* bio, char* into, size_t size, size_t* read) {
  TlsStream& self = *static_cast<TlsStream*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (!self.received_.empty()) {
    *read = std::min(size, self.received_.size());
    std::memcpy(into, self.received_.data(), *read);
    self.received_.erase(0, *read);
    self.received_.shrink_to_fit();
    return 1;
  }
  const Result<size_t> got = self.drained_
                                 ? Fail(ErrorCode::kWouldBlock)
                                 : self.inner_->TryRead({reinterpret_cast<std::byte*>(into), size});
  if (got.has_value()) {
    *read = *got;
    self.ended_ = *got == 0;
    self.drained_ = *got < size;
    return self.ended_ ? 0 : 1;
  }
  if (got.error().code() == ErrorCode::kWouldBlock) {
    BIO_set_retry_read(bio);
  } else {
    self.failure_ = got.error();
  }
  return 0;
}

int TlsStream::WriteRecords(BIO* bio, const char* from, size_t size, size_t* written) {
  static_cast<TlsStream*>(BIO_get_data(bio))->unwritten_.append(from, size);
  *written = size;
  return 1;
}

void TlsStream::NoteFailure(int result) {
  const int error = SSL_get_error(ssl_, result);
  if (error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ) return;
  if (error == SSL_ERROR_ZERO_RETURN) ended_ = true;
  const bool distrusts = ERR_GET_REASON(ERR_peek_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED;
  std::string reason = TakeOpenSslError();
  if (ended_ || failure_.has_value()) return;
  if (distrusts) {
    reason = fmt::format("the peer's certificate is not accepted: {}",
                         X509_verify_cert_error_string(SSL_get_verify_result(ssl_)));
  }
  failure_ = Error(ErrorCode::kConnectionReset, "TLS: " + reason);
}

Result<size_t> TlsStream::TryRead(std::span<std::byte> into) {
  size_t total = 0;
  drained_ = false;
  while (total < into.size() && !ended_ && !failure_.has_value()) {
    size_t read = 0;
    const int result = SSL_read_ex(ssl_, into.data() + total, into.size() - total, &read);
    total += read;
    if (result == 1) continue;
    NoteFailure(result);
    break;
  }
  has_more_ = total == into.size();
  const bool was_established = std::exchange(established_, established());
  if (!unwritten_.empty() || !was_established) Flush();
  if (total > 0) return total;
  if (failure_.has_value()) return Fail(*failure_);
  if (ended_) return 0;
  return Fail(ErrorCode::kWouldBlock);
}

Result<size_t> TlsStream::TryWrite(std::span<const Slice> from) {
  if (failure_.has_value()) return Fail(*failure_);
  if (write_failure_.has_value()) return Fail(*write_failure_);
  if (closes_ || (ended_ && !established())) return Fail(ErrorCode::kClosed);
  if (!unwritten_.empty() || !established()) return Fail(ErrorCode::kWouldBlock);
  // Each call of OpenSSL makes a record, so small slices are joined first.
  std::string joined;
  Slice plain = from.front().first(std::min(from.front().size(), kMostTakenAtOnce));
  if (from.size() > 1 && plain.size() < kMostTakenAtOnce) {
    for (const Slice slice : from)
      joined += AsText(slice).substr(0, kMostTakenAtOnce - joined.size());
    plain = AsBytes(joined);
  }
  size_t taken = 0;
  if (SSL_write_ex(ssl_, plain.data(), plain.size(), &taken) != 1) {
    failure_ = Error(ErrorCode::kConnectionReset, "TLS: " + TakeOpenSslError());
    return Fail(*failure_);
  }
  Flush();
  return taken;
}

void TlsStream::Flush() {
  size_t done = 0;
  while (done < unwritten_.size()) {
    const Slice rest = AsBytes(unwritten_).subspan(done);
    const Result<size_t> written = inner_->TryWrite({&rest, 1});
    if (!written.has_value() && written.error().code() == ErrorCode::kWouldBlock) break;
    if (!written.has_value()) write_failure_ = written.error();
    done += written.value_or(rest.size());
  }
  unwritten_.erase(0, done);
  if (unwritten_.size() > kMostUnwritten) {
    failure_ = Error(ErrorCode::kConnectionReset, "TLS: the peer does not read");
    unwritten_.clear();
  }
  if (unwritten_.empty()) {
    unwritten_.shrink_to_fit();
    if (closes_) inner_->CloseWrite();
  }
  ArmWrite();
}

void TlsStream::ArmWrite() {
  const auto may_write = [this] {
    return closes_ || failure_.has_value() || write_failure_.has_value() ||
           (unwritten_.empty() && (established() || ended_));
  };
  if (unwritten_.empty() && !(writable_ && may_write())) return inner_->WhenWritable(nullptr);
  inner_->WhenWritable([this, may_write] {
    Flush();
    if (!writable_ || !may_write()) return;
    UniqueFunction<void()> ready = std::exchange(writable_, nullptr);
    ArmWrite();
    ready();
  });
}

void TlsStream::WhenReadable(UniqueFunction<void()> ready) {
  read_soon_->Disarm();
  if (ready && (has_more_ || ended_ || failure_.has_value())) {
    inner_->WhenReadable(nullptr);
    read_soon_->Arm(executor_->Now(), std::move(ready));
  } else {
    inner_->WhenReadable(std::move(ready));
  }
}

void TlsStream::CloseWrite() {
  if (std::exchange(closes_, true)) return;
  if (established() && !failure_.has_value()) SSL_shutdown(ssl_);
  ERR_clear_error();
  Flush();
}

// A server may choose its certificate by the name that is sent; an address is not sent (RFC 6066).
bool ExpectHost(SSL* ssl, const std::string& host, bool checks) {
  if (IpAddress::Parse(host).has_value()) {
    return !checks || X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1;
  }
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  return !host.empty() && SSL_set_tlsext_host_name(ssl, host.c_str()) == 1 &&
         (!checks || SSL_set1_host(ssl, host.c_str()) == 1);
}

}  // namespace

Result<std::unique_ptr<Stream>> ShakeHands(Context& ctx, const EndpointContext& context,
                                           std::unique_ptr<Stream> inner,
                                           HandshakeOptions options) {
  SSL* ssl = SSL_new(context.native());
  if (ssl == nullptr) return Fail(ErrorCode::kResourceExhausted, "TLS: " + TakeOpenSslError());
  auto stream = std::make_unique<TlsStream>(ctx.executor(), ssl, std::move(inner));
  if (!stream->Attach(context.serves())) {
    return Fail(ErrorCode::kResourceExhausted, "TLS: " + TakeOpenSslError());
  }
  X509_VERIFY_PARAM_set_time(SSL_get0_param(ssl), options.now.ms / 1000);
  if (!context.serves() && !ExpectHost(ssl, options.host, context.checks_host())) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("TLS: host '{}': {}", options.host, TakeOpenSslError()));
  }
  RMQ_TRY(stream->ShakeHands(ctx, std::move(options)));
  return stream;
}

Result<std::unique_ptr<Stream>> Secure(runtime::Executor& executor, const EndpointContext& context,
                                       std::unique_ptr<Stream> inner) {
  RMQ_ASSERT(!context.checks_host());
  if (SSL* ssl = SSL_new(context.native())) {
    auto stream = std::make_unique<TlsStream>(executor, ssl, std::move(inner));
    if (stream->Attach(context.serves())) {
      if (!context.serves()) stream->SendHello();
      return stream;
    }
  }
  return Fail(ErrorCode::kResourceExhausted, "TLS: " + TakeOpenSslError());
}

}  // namespace rmq::tls

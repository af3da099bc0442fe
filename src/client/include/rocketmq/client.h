// A Client is what the producers and consumers of a program share: connections to NameServers and
// brokers, routes, heartbeats. It has one thread for all of that, and up to `callback_threads` in
// which your callbacks and listeners run; they are started when they are needed. All of them block
// the signals that the thread blocked which made the client.
//
//   auto client = rocketmq::Client::Create({.name_servers = "127.0.0.1:9876"});
//
// All functions of this library may be called from any thread, also from callbacks, except where
// said. A Client is a handle: copies are the same client, which closes with the last of them.
//
// A process that is forked needs a client of its own: in it all functions of this one fail with
// kClosed, and its handles end without a trace.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "rocketmq/result.h"

namespace rocketmq {

namespace internal {
class ClientImpl;
}

// The files are in PEM. The client notices within 5 s when they change.
struct TlsOptions {
  bool enabled = false;               // for all connections, to NameServers too
  std::string authorities_file = {};  // the certificates that it trusts; empty: the system's
  std::string certificate_file = {};  // its own, for servers that ask for one
  std::string key_file = {};
  std::string key_password = {};
  bool verify_certificate = true;  // False: any server is accepted, and its name is not checked.
  bool verify_host_name = true;    // A broker's name is the address that it has registered.
};

struct ClientOptions {
  std::string name_servers;   // "10.0.0.1:9876;ns-b:9876"; else NAMESRV_ADDR of the environment
  std::string instance_name;  // shown to operators
  // At least as many as listener calls that shall run at a time, and more if they wait for other
  // callbacks.
  int callback_threads = 32;
  // Takes what the library has to say (warnings and worse), one line at a time, from any thread. It
  // must not throw, call this library, or need more than some 40 KiB of stack. Without it the
  // library is silent: also on why a consumer gets nothing.
  std::function<void(std::string_view line)> log;
  // Traces of what is sent, and of what push and simple consumers handle, go to this topic;
  // Apache's tools look in "RMQ_SYS_TRACE_TOPIC". Empty: there are none.
  std::string trace_topic = {};
  TlsOptions tls = {};
  // The name and the password of a user, for a cluster with access control. Both or neither.
  std::string access_key = {};
  std::string secret_key = {};
  // Servers know the topics and groups of this client as "name_space%name", as with the namespace
  // of Apache's Java client. The program uses and sees the plain names.
  std::string name_space = {};
};

class Client {
 public:
  // kInvalidArgument: the list of NameServers, or a file of TLS. Connects to nobody yet.
  static Result<Client> Create(ClientOptions options);

  // Closes what still uses this client, then the client: pending calls end with kCancelled, and no
  // callback runs when it returns. Idempotent. kInvalidArgument: called by a callback.
  // Calls by listeners that still run fail with kClosed: close a consumer first if its listener
  // sends.
  Result<void> Close();

  // "10.0.0.5@4711#9f3c0a1b-1": unlike any other client's.
  const std::string& client_id() const;

 private:
  friend class internal::ClientImpl;
  friend class LitePullConsumer;
  friend class Producer;
  friend class PullConsumer;
  friend class PushConsumer;
  friend class SimpleConsumer;
  friend class TransactionProducer;
  explicit Client(std::shared_ptr<internal::ClientImpl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<internal::ClientImpl> impl_;
};

}  // namespace rocketmq

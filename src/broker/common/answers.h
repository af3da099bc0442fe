// The names that all processors share for requests, and the answer for an error of ours.
#pragma once

#include <memory>
#include <utility>

#include "base/ids.h"
#include "base/result.h"
#include "remoting/request.h"
#include "runtime/executor.h"
#include "wire/json_bean.h"

namespace rmq::broker {

using remoting::Answer;
using remoting::Request;
using ConnectionPtr = std::shared_ptr<remoting::Connection>;

// The code a client expects for an error of ours: kInvalidArgument is SYSTEM_ERROR, as in Java.
wire::ResponseCode ResponseCodeOf(const Error& error);
// The answer for an error of ours, with that code and the whole error.
wire::RemotingCommand RefuseFor(const Request& request, const Error& error);
// BROKER-25: the answer when no message can be read at the offset that the request names.
wire::RemotingCommand RefuseWithoutMessage(const Request& request, CommitLogOffset offset,
                                           const Error& error);

// As Request::OkWithJson, for a body that holds a whole table. It is encoded and freed beside the
// executor.
template <typename Body>
wire::RemotingCommand OkWithLargeJson(Context& ctx, const Request& request, Body body) {
  wire::RemotingCommand response = request.Ok();
  ctx.executor().Offload(
      ctx, [&] { response.body = Bytes::Copy(wire::ToJson(std::exchange(body, {}))); });
  return response;
}

}  // namespace rmq::broker

// Loops over tables that users can grow. Such a loop would keep the executor from its requests, so
// it runs in steps, and waits in the executor's background queue between them.
#pragma once

#include <cstdint>
#include <iterator>
#include <type_traits>
#include <utility>

#include "base/result.h"
#include "base/work.h"
#include "runtime/context.h"
#include "runtime/executor.h"

namespace rmq::runtime {

// Calls `visit(key, value)` for the rows of a sorted map, which may change between the steps. A row
// that is there throughout is visited once. `rows` itself must outlive the call.
//
// `visit` returns nothing or a Result<void>. It may erase its own row, but no other. It may
// suspend, after which `value` is invalid. If a row is much work, it says so with Context::Spend.
template <typename Map, typename Visit>
Result<void> ForEachInSteps(Context& ctx, Map& rows, const Visit& visit) {
  const Executor& executor = ctx.executor();
  typename Map::key_type key{};
  for (auto row = (UncountedWork(), rows.begin()); row != rows.end();) {
    const uint64_t step = executor.step_number();
    const auto next = std::next(row);
    key = row->first;
    if constexpr (std::is_void_v<decltype(visit(std::as_const(key), row->second))>) {
      visit(std::as_const(key), row->second);
    } else {
      RMQ_TRY(visit(std::as_const(key), row->second));
    }
    RMQ_TRY(ctx.Pace());
    row = executor.step_number() == step ? next : rows.upper_bound(key);
  }
  return {};
}

// Adds the rows of a sorted map to `copy`, as ForEachInSteps finds them.
template <typename Map, typename Copy>
Result<void> CopyInSteps(Context& ctx, const Map& rows, Copy& copy) {
  return ForEachInSteps(ctx, rows, [&](const auto& key, const auto& value) {
    copy.emplace_hint(copy.end(), key, value);
  });
}

}  // namespace rmq::runtime

namespace rmq {
using runtime::CopyInSteps;
using runtime::ForEachInSteps;
}  // namespace rmq

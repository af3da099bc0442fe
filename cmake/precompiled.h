// The headers that nearly every unit reads (RMQ_PRECOMPILE).
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <ranges>
#include <set>
#include <unordered_map>
#include <variant>

#include "runtime/gate.h"
#include "runtime/runtime.h"

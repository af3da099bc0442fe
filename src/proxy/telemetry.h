// The Settings with which a client opens its Telemetry stream, and their echo (PROXY-5).
#pragma once

#include "proxy/parts.h"

namespace rmq::proxy {

// Enters what `settings` says of its client in the table.
void NoteSettings(const Parts& parts, const Caller& caller, const v2::Settings& settings);

// Completes `settings` and sends them back. Ends the stream if the group can't be looked up: the
// client then opens another, while one without an answer may wait for ever.
void EchoSettings(Context& ctx, const Parts& parts, const Caller& caller, v2::Settings& settings);

}  // namespace rmq::proxy

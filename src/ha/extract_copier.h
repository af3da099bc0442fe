// A member writes its extracts from its own log. It copies one from another member only if it lacks
// that log file, or if its own extract is damaged. This works in every role.
// Rules: KEPT-30 to KEPT-32.
#pragma once

#include "ha/mode.h"

namespace rmq::ha {

// Copies each extract that the store wants, until `ctx` ends.
void CopyWantedExtracts(Context& ctx, Node& node, const Mode& mode);

// Responds to a kExtract request.
Result<void> AnswerExtract(Context& ctx, Node& node, const Request& request, Reply& reply);

}  // namespace rmq::ha

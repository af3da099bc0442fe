// The calls of an administrator, as mqadmin and the Console make them, to our servers and Apache's
// alike. A parameter `broker` or `name_server` is an address, "10.0.0.1:10911". Each request takes
// ClientOptions::call_timeout at most, and no call changes what it is not named after.
//
// An error's message names the request and the server. The codes:
//   kNotFound   the server knows no such topic, group, key or message, or the group has no member
//   kRejected   any other refusal, with the server's reason
//   kCorruption an answer that can't be read
//   those of ClientInstance::Call: the server did not answer, and a change may have happened
#pragma once

#include "client/admin/admin_cluster.h"
#include "client/admin/admin_groups.h"
#include "client/admin/admin_messages.h"
#include "client/admin/admin_topics.h"

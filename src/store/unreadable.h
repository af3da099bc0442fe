// Places that the disk can't read. A disk that fails for a moment, or as a whole, has lost nothing.
// A bad sector of the CommitLog is damage like any other (STORE-91, spec/store/recovery.md); one of
// a ConsumeQueue is made good from the log (STORE-95, spec/store/consume-queue.md).
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"

namespace rmq::store {

class Checkpointer;
class LogScanner;
class UnitSearch;
struct StoreState;

// Reading the record at `at`, or what lies behind it up to the next good one, has failed with
// kIoError. True: it will always fail, and what is lost is noted as damage.
Result<bool> NoteUnreadable(Context& ctx, StoreState& state, CommitLogOffset at);
// The same for a scan that has ended with `why`; any other error, or one that may pass, is
// returned.
Result<void> GoOnBehindUnreadable(Context& ctx, StoreState& state, const LogScanner& scanner,
                                  const Error& why);
// A scan has come to bytes that are no record, in front of `end`. They are noted as damage, up to
// the next good record, at which the scanner is then. False: there is none. Fails if the disk does.
Result<bool> NoteEndOfScan(Context& ctx, StoreState& state, LogScanner& scanner,
                           CommitLogOffset end);

// Writes the units again that turn out to be unreadable, until `ctx` ends: a fiber of the store.
void MendQueues(Context& ctx, StoreState& state, UnitSearch& search, Checkpointer& checkpointer);

}  // namespace rmq::store

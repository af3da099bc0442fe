// Places of the CommitLog that the disk can't read. A disk that fails for a moment, or as a whole,
// has lost nothing. A bad sector is damage like any other (STORE-91, spec/store/recovery.md).
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"

namespace rmq::store {

class LogScanner;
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
// Notes the damage in some megabytes from `at` on, where a record begins. Fails as
// GoOnBehindUnreadable. REQUIRES: the Checkpointer's lock, so that the log is not cut meanwhile.
Result<void> NoteDamageFrom(Context& ctx, StoreState& state, CommitLogOffset at);
// Waits until replicas have repaired all noted damage, or their time for it is over (HA-15).
Result<void> AwaitMending(Context& ctx, const StoreState& state);

}  // namespace rmq::store

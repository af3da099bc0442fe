// The record checksum covers each byte of a stored message that the body's CRC does not (MSG-11).
//
//   properties | 0x02 '#' position (6) | checksum (6) 0x01 0x02 | Apache's __CRC32#, if any
//
// Apache's broker takes it for a property without a value, and drops it. Clients never get it. No
// I/O. Each `record` is exactly one message with a valid structure (MSG-8).
#pragma once

#include <vector>

#include "wire/message.h"

namespace rmq::wire {

// How far in front of the end of `properties` the checksum of a record at `offset` begins. 0: the
// record has none.
size_t FindRecordChecksum(std::string_view properties, CommitLogOffset offset);

// `from_end` is the result of FindRecordChecksum. REQUIRES: it is not 0.
bool RecordChecksumMatches(Slice record, size_t from_end);

// Fills in the checksums for which `message`, encoded as `record`, has asked.
void WriteChecksums(const MessageToStore& message, std::span<std::byte> record);

// The messages as clients get them (MSG-12). Each element of `stored` has one or more records. The
// result is their bytes in order, cut at any places.
std::vector<Bytes> WithoutRecordChecksums(std::span<const Bytes> stored);
Bytes WithoutRecordChecksum(const Bytes& record);

}  // namespace rmq::wire

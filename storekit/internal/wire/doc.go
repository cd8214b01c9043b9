// Package wire converts the protocol's types between Go and protobuf, and checks
// the values that pass between a host and a backend.
//
// Encoding never fails. Invalid UTF-8, which protobuf rejects, is repaired so that
// one bad string cannot fail a whole batch. Durations are truncated to whole
// milliseconds.
//
// The Check functions work on the types of package store. They validate a value
// and make the same changes as encoding and decoding it would, so an in-process
// backend needs no messages. For any input, the result is a valid value or an
// error that names the field. Decoding an answer includes its check. The SDK
// checks claims, heartbeats, finishes, pauses and recalls after decoding them.
package wire

// Package wire converts the protocol's types between Go and protobuf. The host
// uses it to encode requests and decode answers, and the plugin to decode requests
// and encode answers.
//
// Encoding never fails. Invalid UTF-8, which protobuf rejects, is repaired so that
// one bad string cannot fail a whole batch. Decoding validates everything: for any
// input, the result is a valid value or an error that names the field. Durations
// are truncated to whole milliseconds.
package wire

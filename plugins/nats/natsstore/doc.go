// Package natsstore is the backend on NATS JetStream. Its strategy lease is package record on a
// stream: lease.go, cells.go and cellget.go. What follows is of the strategy claims.
//
// A claim is one message on the subject of its slot, published with the demand
// that the subject has no message yet: the server stores it for exactly one of
// all claimers. The message is the record of the run, its sequence gives the
// fencing token, and the server's memory of the slot is that message and nothing
// else, so a restart forgets nothing. A finish is a second message on the subject,
// with the demand that the claim is the last one there.
//
// Nats-Msg-Id, which is made for duplicates, can't decide: the server keeps ids in memory
// and makes them again from the messages that are left, so a slot whose message went by a
// limit or a purge can be won again after a restart; a duplicate's answer does not say
// whose the first is; and a cluster may say that an id is "in process", which tells
// nothing. See primitive_test.go.
//
// An era is the life of a claims stream. It is part of the subjects, so that tokens rise
// also when the streams are made anew, and an instance that has not noticed gets no answer
// in place of an old token.
//
// Two streams per namespace. The claims stream drops messages by age only, and
// so remembers every slot for the window. The history stream is filled by the
// server itself, from the claims stream: a record that was stored reaches it
// whatever happens to the claimer. It keeps the last message of each slot, and
// is cut to the history size by this package.
//
// The files: subject.go, streams.go and record.go say how things are laid out,
// decide.go and check.go decide and do no I/O; link.go carries requests, connect.go
// keeps it connected, and api.go asks JetStream; claim.go, finish.go and recall.go
// are the verbs; setup.go is the start, and home.go the start again when streams
// are gone. See docs/nats.md for what the server must be.
package natsstore

// Package connpool decides how many connections a backend uses, and which call gets the next free
// one. It knows no driver: a backend supplies the functions that open, check and close a
// connection, or that take one from the service's pool and return it.
//
//   - All calls share the connections. Waiting calls are served by [Priority], and then in order.
//   - Connections are opened one at a time in the background, and a waiting call takes whichever
//     connection is free first. A failure to open one fails calls only if there is no other.
//   - The pool grows beyond two connections only while calls keep queueing, or for an urgent call
//     that is stuck, because more connections make a slow server slower. Unused ones are closed.
//   - A call that was sent continues after its caller has given up, because interrupting it would
//     close the connection, and reconnecting can keep an overloaded server from recovering. The
//     call is interrupted early only if it keeps other calls from a server that is responsive, or
//     if no other connection can be had.
//   - A connection of the service's pool is returned as soon as no call waits for it, except that
//     one is kept while the instance holds runs, so that renewals do not queue behind handlers.
package connpool

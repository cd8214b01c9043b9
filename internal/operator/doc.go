// Package operator implements every operation on a namespace's jobs: pause, resume, trigger,
// withdraw, stop, close, forget and register. The scheduler, the status page and the command are
// its front ends. Package control defines the records that the operations change, and package
// overview derives read-only views from them.
//
// Package core imports this package, so it must not import core or third-party modules.
package operator

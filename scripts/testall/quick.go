package main

import "slices"

// quickPackages are tested with -short by make test. They need no server, container engine or
// C compiler. Most of the cost of a first run is compilation, so a package belongs here only
// if it adds no large dependency.
var quickPackages = []string{
	"./core/...",
	"./storekit/...",
	"./status",
	"./plugins/sqlite/sqlitestore",
	"./conformance",
	"./conformance/checks",
	"./conformance/history",
	"./conformance/jobsfile",
	"./conformance/kit",
	"./conformance/link",
	"./conformance/promise",
	"./conformance/report",
	"./conformance/session",
	"./conformance/verdict",
	"./conformance/window",
}

// quickTasks returns the tasks of make test: the quick packages and, in parallel with them,
// the whole conformance suite on SQLite, which mostly waits.
func quickTasks(variants []task) []task {
	args := append([]string{"-short"}, quickPackages...)
	tests := task{name: "package tests", dir: ".", command: append([]string{"go", "test"}, args...), only: onlyTests(args...)}
	suite := variants[slices.IndexFunc(variants, func(v task) bool { return v.name == "sqlite/default" })]
	return []task{compile("./conformance", "./plugins/sqlite"), tests, suite}
}

// Package mysqlstore is the backend of the plugin mysql: a table of records in MySQL or
// MariaDB, for package [record], which keeps the protocol's rules.
//
//	options.go  what a user may set
//	target.go   the url, in the forms that people paste, and login and TLS
//	connect.go  connections, to a server that can write
//	check.go    what is seen of a server, and whether it will do
//	open.go     the start
//	setup.go    the table, also for those who may not make it
//	table.go    a step: lock and read, decide, write
//	errors.go   what the server's errors mean
//
// Most tests share a server, in a container, or the one that ANARCHON_TEST_MYSQL_URL names in
// the Go driver's form: root:secret@tcp(127.0.0.1:3306)/test.
package mysqlstore

// Package mysqlstore is the backend of the mysql plugin. It stores records in one MySQL or
// MariaDB table, and package [record] implements the protocol on top of that table.
//
//	options.go         the plugin's options
//	target.go          parsing of the url, credentials and TLS settings
//	connect.go         opening a connection, and its session settings
//	connections.go     the connection pool
//	host.go            the identity and replication state of one host
//	primary.go         the rules for choosing the primary among several hosts
//	primary_record.go  the row that names the server to which instances write
//	failover.go        host checks, and switching to a new primary
//	monitor.go         periodic checks in the background
//	check.go           validation of the server's version and settings
//	open.go            startup
//	fromdb.go          the backend on a pool that belongs to the service
//	borrow.go          setting and restoring the session of a borrowed connection
//	setup.go           SQL that creates the table and grants privileges
//	table.go           reads and transactions
//	restore.go         failing calls while a missing table is being restored
//	errors.go          classification of errors, and hints for operators
//
// Most tests share one server. They start it in a container, unless ANARCHON_TEST_MYSQL_URL
// holds a DSN of the Go driver, such as root:secret@tcp(127.0.0.1:3306)/test.
package mysqlstore

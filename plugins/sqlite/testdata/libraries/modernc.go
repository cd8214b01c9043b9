//go:build imports_modernc

package main

import _ "modernc.org/sqlite"

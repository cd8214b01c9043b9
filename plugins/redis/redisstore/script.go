package redisstore

import (
	"crypto/fips140"
	"crypto/sha1"
	"embed"
	"encoding/hex"
	"strings"
)

// sources holds the parts from which newScript assembles scripts.
//
//go:embed lua/*.lua
var sources embed.FS

// script is a Lua script. Its text is a line of flags followed by files from lua/, called parts. A
// part may use anything that earlier parts define.
type script struct {
	name string // the operation, for error messages; by default the name of the last part
	text string
	sha  string
}

// Script flags, as introduced in Redis 7.0. A server that is out of memory rejects a writing script
// without allow-oom before running it.
const (
	flagsNone     = "#!lua\n"
	flagsAllowOOM = "#!lua flags=allow-oom\n"
	flagsNoWrites = "#!lua flags=no-writes\n"
)

// beginStep is a marker in a list of parts. The parts after it form the function that runs once per
// batch item; see lua/steps.lua.
const beginStep = "step"

// newScript concatenates parts into a script. clock is the source of the part "clock".
func newScript(clock, flags string, parts ...string) *script {
	var b strings.Builder
	b.WriteString(flags)
	end := ""
	for _, part := range parts {
		switch part {
		case "clock":
			b.WriteString(clock)
		case beginStep:
			b.WriteString("local function step()\n")
			end = "end\nreturn run_steps(step)\n"
		default:
			b.WriteString(luaPart(part))
		}
	}
	b.WriteString(end)

	text := b.String()
	return &script{name: parts[len(parts)-1], text: text, sha: scriptSHA(text)}
}

// scriptSHA returns the name by which EVALSHA calls a script. The hash protects nothing, so it is
// exempt from GODEBUG=fips140=only, under which SHA-1 panics.
func scriptSHA(text string) string {
	var sum [sha1.Size]byte
	fips140.WithoutEnforcement(func() { sum = sha1.Sum([]byte(text)) })
	return hex.EncodeToString(sum[:])
}

func luaPart(name string) string {
	text, err := sources.ReadFile("lua/" + name + ".lua")
	if err != nil {
		panic("redisstore: missing script part " + name) // a bug in this package, which any test would hit
	}
	return string(text)
}

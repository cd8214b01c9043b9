package redisstore

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// portableInScripts are the commands that scripts may call: TIME, and data commands on one key.
// Before adding a command, check the lists of the managed services:
//
//   - Redis Cloud and Redis Enterprise do not support INFO, ACL and SLOWLOG in scripts, and ROLE not
//     at all (https://redis.io/docs/latest/operate/rs/references/compatibility/commands/).
//   - ElastiCache blocks CONFIG and the commands for replication and persistence. Its serverless
//     caches require a script to declare its keys, which rules out SCAN and KEYS
//     (https://docs.aws.amazon.com/AmazonElastiCache/latest/dg/BestPractices.Clients.Redis.LuaScripts.html).
//   - Memorystore lists the commands that it supports
//     (https://docs.cloud.google.com/memorystore/docs/redis/supported-commands).
//
// Only strategy idmp calls XCFGSET, and it requires a server that has the command.
var portableInScripts = strings.Fields(`
	TIME EXISTS HDEL HGET HKEYS HMGET HSET HVALS LINDEX LLEN LPOP RPUSH
	XADD XCFGSET XDEL XINFO XLEN XRANGE XREVRANGE XTRIM
	ZADD ZRANGEBYSCORE ZREMRANGEBYRANK ZREVRANGEBYSCORE`)

func TestScriptsCallOnlyPortableCommands(t *testing.T) {
	files, err := fs.Glob(sources, "lua/*.lua")
	if err != nil || len(files) == 0 {
		t.Fatalf("the scripts are %v, %v", files, err)
	}

	// The pattern also matches a parameter named call, but not Lua's own pcall.
	call := regexp.MustCompile(`(?:redis\.pcall|\bcall)\(([^,)]*)`)
	for _, file := range files {
		text, err := sources.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range call.FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(portableInScripts, strings.Trim(match[1], "'")) {
				t.Errorf("%s calls %s, which is not in portableInScripts; managed services may forbid it in scripts", file, match[1])
			}
		}
	}
}

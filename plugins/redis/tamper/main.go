// Command tamper changes a store of plugin redis past the plugin, for the
// conformance suite: see tamper in package conformance/subject.
package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit/tamper"
)

func main() { tamper.Main(open) }

// options are those of the plugin that name its keys' server.
type options struct {
	URL, Addrs, Namespace, SentinelMaster string
	Cluster                               bool
}

type keyspace struct {
	redis.UniversalClient
	prefix string
}

func open(_ context.Context, o options) (tamper.Store, error) {
	all := &redis.UniversalOptions{Addrs: strings.Split(o.Addrs, ","), MasterName: o.SentinelMaster, IsClusterMode: o.Cluster}
	if o.URL != "" {
		server, err := redis.ParseURL(o.URL)
		if err != nil {
			return nil, err
		}
		all.Addrs, all.Username, all.Password, all.DB, all.TLSConfig = []string{server.Addr}, server.Username, server.Password, server.DB, server.TLSConfig
	}
	return keyspace{redis.NewUniversalClient(all), redisstore.KeyPrefix(o.Namespace)}, nil
}

// keys are those of the namespace.
func (k keyspace) keys(ctx context.Context) (_ []string, err error) {
	node := k.UniversalClient
	if cluster, ok := node.(*redis.ClusterClient); ok { // a node knows its own keys only, and these lie in one slot
		if node, err = cluster.MasterForKey(ctx, k.prefix); err != nil {
			return nil, err
		}
	}
	return node.Keys(ctx, k.prefix+"*").Result()
}

// each calls f for the keys of the namespace, with their fields if they are hashes, and
// returns the lines of all, sorted.
func (k keyspace) each(ctx context.Context, f func(key string, fields map[string]string) ([]string, error)) (all []string, err error) {
	keys, err := k.keys(ctx)
	for _, key := range keys {
		fields, err := k.HGetAll(ctx, key).Result()
		if err != nil && !redis.HasErrorPrefix(err, "WRONGTYPE") {
			return nil, err
		}
		lines, err := f(key, fields)
		if err != nil {
			return nil, err
		}
		all = append(all, lines...)
	}
	slices.Sort(all)
	return all, err
}

func (k keyspace) Clear(ctx context.Context) error {
	keys, err := k.keys(ctx)
	if err != nil || len(keys) == 0 {
		return err
	}
	return k.Del(ctx, keys...).Err()
}

func (k keyspace) Newer(ctx context.Context) error {
	return k.HIncrBy(ctx, k.prefix+"meta", "format", 1).Err()
}

// Unknown puts a field into the hash of each job, and into that of the namespace.
// Other hashes hold a record in each field, and have no room for one of no record.
func (k keyspace) Unknown(ctx context.Context) ([]string, error) {
	return k.each(ctx, func(key string, _ map[string]string) ([]string, error) {
		if key != k.prefix+"meta" && !strings.HasPrefix(key, k.prefix+"job:") {
			return nil, nil
		}
		return []string{"later=later " + key}, k.HSet(ctx, key, "later", "later "+key).Err()
	})
}

// Damage lets every field of a job say what another program might have put there,
// and makes everything else of jobs a key of another type.
func (k keyspace) Damage(ctx context.Context) ([]string, error) {
	return k.each(ctx, func(key string, fields map[string]string) (lines []string, err error) {
		switch {
		case key == k.prefix+"meta":
			return nil, nil
		case len(fields) == 0:
			return []string{key}, k.Set(ctx, key, "hello", 0).Err()
		}
		for name := range fields {
			fields[name] = "hello"
			lines = append(lines, key+" "+name)
		}
		return lines, k.HSet(ctx, key, fields).Err()
	})
}

// Dump writes lines for each key, with its whole contents.
func (k keyspace) Dump(ctx context.Context) ([]string, error) {
	return k.each(ctx, func(key string, fields map[string]string) (lines []string, err error) {
		if len(fields) == 0 {
			value, err := k.UniversalClient.Dump(ctx, key).Result()
			return []string{fmt.Sprintf("%s %x", key, value)}, err
		}
		for name, value := range fields {
			lines = append(lines, fmt.Sprintf("%s hash %q", key, name+"="+value))
		}
		return lines, nil
	})
}

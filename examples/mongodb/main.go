// Command mybackend is a template for a backend on a compare-and-set store: a plugin that stores
// a service's jobs in MongoDB, one document per record. It is complete and passes the conformance
// suite. docs/backends/writing-a-backend.md explains how to adapt it to your store.
package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"
	"go.mongodb.org/mongo-driver/v2/mongo/writeconcern"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/topology"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func main() { record.Serve(Plugin) }

// Plugin describes the backend. A service embeds it with storekit.Embed(Plugin.New).
var Plugin = record.Plugin{
	Name: "mybackend", Version: "0.1.0", Open: open,
	Options: []storekit.Option{{
		Name: "url", Type: storekit.TypeString, Required: true, Secret: true,
		Help: "The connection string, such as mongodb://user:password@host:27017/.",
	}, {
		Name: "database", Type: storekit.TypeString, Default: "anarchon",
		Help: "The database, created if missing; the default keeps the jobs apart from your other data.",
	}, {
		Name: "collection", Type: storekit.TypeString, Default: "records",
		Help: "The collection, created if missing; the default is enough because namespaces separate services.",
	}},
}

// errs classifies errors. A failed write has an unknown outcome, unless the driver found no server
// to send it to.
var errs = backend.Errors{Backend: "mybackend", Sure: func(err error) bool {
	return errors.As(err, new(topology.ServerSelectionError))
}}

// cells implements record.Cells, which consists of Get, Keys, Now and Set.
type cells struct{ collection *mongo.Collection }

// document is the stored form of a record.Cell.
type document struct {
	Key  string    `bson:"_id"`
	Data string    `bson:"data"`
	Rev  int64     `bson:"rev"`
	Time time.Time `bson:"time"`
}

// open connects to the server and describes it. Correctness depends on the settings that follow
// ApplyURI, so they override the connection string.
func open(ctx context.Context, cfg storekit.Config) (record.Store, store.Description, error) {
	var d store.Description
	settings := options.Client().
		SetServerSelectionTimeout(5 * time.Second).
		SetConnectTimeout(5 * time.Second). // With the default, one lost dial delays a reconnect by 30 s.
		SetMaxPoolSize(32).
		ApplyURI(cfg.String("url")).
		SetRetryWrites(false).                                                          // Set must not be sent twice.
		SetWriteConcern(&writeconcern.WriteConcern{W: "majority", Journal: new(true)}). // A write survives a crash and a failover.
		SetReadPreference(readpref.Primary()).                                          // A secondary may lag.
		SetReadConcern(readconcern.Majority())                                          // A read sees nothing that a failover rolls back.

	client, err := mongo.Connect(settings)
	if err != nil { // The driver's error may quote a part of the password.
		return nil, d, backend.Invalid("url is not a usable connection string; " +
			"write it as mongodb://user:password@host:27017/, with special characters percent-encoded")
	}
	db := client.Database(cfg.String("database"))
	c := cells{db.Collection(cfg.String("collection"))}

	var build struct{ Version string }
	var hello struct {
		SetName string `bson:"setName"` // the name of the replica set
		Msg     string `bson:"msg"`     // set by the router of a sharded cluster
	}
	err = db.RunCommand(ctx, bson.M{"buildInfo": 1}).Decode(&build)
	if err == nil {
		err = db.RunCommand(ctx, bson.M{"hello": 1}).Decode(&hello)
	}
	if err != nil {
		c.Close()
		return nil, d, errs.Connect("connecting", err, settings.TLSConfig != nil)
	}

	if !cfg.Bool("create") { // commands such as anarchon doctor must report a mistyped name
		if err := c.checkExists(ctx); err != nil {
			c.Close()
			return nil, d, err
		}
	}

	if hello.SetName == "" && hello.Msg == "" {
		// With "majority", a standalone MongoDB 8.0 acknowledges a write before its journal has it.
		journaled := &writeconcern.WriteConcern{W: 1, Journal: new(true)}
		c.collection = c.collection.Clone(options.Collection().SetWriteConcern(journaled))
	}

	d.Product = "MongoDB " + build.Version
	return record.Steps(c), d, nil
}

// checkExists returns an error if the collection is missing. The text "create=false" marks a missing store.
func (c cells) checkExists(ctx context.Context) error {
	db, name := c.collection.Database(), c.collection.Name()
	found, err := db.ListCollectionNames(ctx, bson.M{"name": name}, options.ListCollections().SetAuthorizedCollections(true))
	if err != nil {
		return errs.NotApplied("listing the collections", err)
	}
	if len(found) == 0 {
		return fmt.Errorf("there is no collection %s.%s, and create=false prevents creating it", db.Name(), name)
	}
	return nil
}

func (c cells) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return c.collection.Database().Client().Disconnect(ctx)
}

func (c cells) Get(ctx context.Context, keys []string) (found []record.Cell, err error) {
	docs, err := c.find(ctx, bson.M{"$in": keys}, options.Find())
	for _, d := range docs {
		r := record.Record{Key: d.Key, Data: []byte(d.Data)}
		found = append(found, record.Cell{Record: r, Rev: uint64(d.Rev), Time: d.Time.UnixMilli()})
	}
	return found, err
}

func (c cells) Keys(ctx context.Context, prefix string) (keys []string, err error) {
	hasPrefix := bson.M{"$regex": "^" + regexp.QuoteMeta(prefix)}
	docs, err := c.find(ctx, hasPrefix, options.Find().SetProjection(bson.M{"_id": 1}))
	for _, d := range docs {
		keys = append(keys, d.Key)
	}
	return keys, err
}

// find returns the documents whose key meets the condition.
func (c cells) find(ctx context.Context, condition bson.M, opts *options.FindOptionsBuilder) (docs []document, err error) {
	cursor, err := c.collection.Find(ctx, bson.M{"_id": condition}, opts)
	if err == nil {
		err = cursor.All(ctx, &docs)
	}
	return docs, errs.NotApplied("reading records", err)
}

// Now reads the primary's clock, which also timestamps the writes.
func (c cells) Now(ctx context.Context) (int64, error) {
	var hello struct {
		LocalTime time.Time `bson:"localTime"`
	}
	err := c.collection.Database().RunCommand(ctx, bson.M{"hello": 1}).Decode(&hello)
	return hello.LocalTime.UnixMilli(), errs.NotApplied("reading the clock", err)
}

func (c cells) Set(ctx context.Context, r record.Record, rev uint64) (uint64, error) {
	filter := bson.M{"_id": r.Key}
	if rev != record.AnyRev {
		filter["rev"] = int64(rev)
	}
	if len(r.Data) == 0 {
		return 0, c.remove(ctx, r.Key, rev, filter)
	}

	// Revisions are random, because a counter would start again after the record is deleted.
	next := 1 + rand.Int64N(math.MaxInt64)
	update := bson.A{bson.M{"$set": bson.M{"data": bson.M{"$literal": string(r.Data)}, "rev": next, "time": "$$NOW"}}}

	// No document has revision 0, so that upsert either inserts or fails with a duplicate key.
	mayInsert := rev == 0 || rev == record.AnyRev
	result, err := c.collection.UpdateOne(ctx, filter, update, options.UpdateOne().SetUpsert(mayInsert))
	switch {
	case rev == 0 && mongo.IsDuplicateKeyError(err):
		return 0, record.ErrChanged
	case err != nil:
		return 0, errs.Call("writing a record", err)
	case result.MatchedCount+result.UpsertedCount == 0:
		return 0, record.ErrChanged
	}
	return uint64(next), nil
}

// remove is Set for a record without data.
func (c cells) remove(ctx context.Context, key string, rev uint64, filter bson.M) error {
	if rev == 0 { // There is nothing to delete, but the record must not exist.
		found, err := c.Get(ctx, []string{key})
		if len(found) > 0 {
			return record.ErrChanged
		}
		return err
	}

	result, err := c.collection.DeleteOne(ctx, filter)
	if err == nil && result.DeletedCount == 0 && rev != record.AnyRev {
		return record.ErrChanged
	}
	return errs.Call("deleting a record", err)
}

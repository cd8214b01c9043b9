package storekit_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// backend is a plugin's store. The embedded Unimplemented provides the verbs that backend does not
// implement.
type backend struct {
	storekit.Unimplemented
	env  storekit.Env
	addr string
}

func (b *backend) Info() storekit.Info {
	return storekit.Info{
		Name:    "mine",
		Version: "1.0.0",
		Options: []storekit.Option{
			{Name: "address", Type: storekit.TypeString, Default: "localhost:7000", Help: "Of the server."},
			{Name: "password", Type: storekit.TypeString, Secret: true, Help: "Of the user anarchon."},
		},
	}
}

func (b *backend) Configure(ctx context.Context, cfg storekit.Config) error {
	b.addr = cfg.String("address")
	b.env.Logger.Info("connecting", "address", b.addr)
	return nil
}

func (b *backend) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	return store.ClaimAnswer{}, fmt.Errorf("%w: %s does not answer", store.ErrNotApplied, b.addr)
}

// This is the whole main function of a plugin.
func ExampleServe() {
	storekit.Serve(func(env storekit.Env) storekit.Backend { return &backend{env: env} })
}

// A service and its plugin can be one executable. They still run as two processes.
func ExampleEmbed() {
	// Call Embed first thing in main. In the plugin's process it does not return.
	storekit.Embed(func(env storekit.Env) storekit.Backend { return &backend{env: env} })

	plugin, err := storekit.Open(context.Background(), storekit.Plugin{
		Name:       "mine",
		Config:     map[string]any{"password": "@/run/secrets/mine"},
		MinVersion: "1.0.0",
		OnEvent: func(e storekit.Event) {
			if down, ok := e.(storekit.Down); ok && down.Broken {
				log.Print("the store's plugin keeps crashing: ", down.Err)
			}
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close()
}

// A backend's tests can build a Config with the same validation that a host applies.
func ExampleParseConfig() {
	schema := (&backend{}).Info().Options
	cfg, err := storekit.ParseConfig(schema, json.RawMessage(`{"password": "secret"}`))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("connecting to", cfg.String("address"))

	_, err = storekit.ParseConfig(schema, json.RawMessage(`{"adress": "db:7000", "password": 7}`))
	fmt.Println(err)
	// Output:
	// connecting to localhost:7000
	// unknown option "adress"; did you mean "address"?
	// option "password" is a secret value; it must be a string
}

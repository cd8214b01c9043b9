package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/storekit"
)

// workDir is the variable by which the conformance suite says where the options' paths
// count from. Nobody else sets it, so nobody tampers by mistake.
const workDir = "ANARCHON_PLUGIN_WORKDIR"

// tamperMain changes a store past the plugin, as a later version might have, or a
// stranger: the suite asks for that to judge how formats and damage are treated. Its
// input is the plugin's options, as JSON.
func tamperMain(p Plugin, what string) int {
	err := os.Chdir(os.Getenv(workDir))
	if err == nil {
		err = tamper(context.Background(), p, what, os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "tamper:", err)
		return 1
	}
	return 0
}

func tamper(ctx context.Context, p Plugin, what string, options io.Reader, out io.Writer) error {
	raw, err := io.ReadAll(options)
	if err != nil {
		return err
	}
	b := &backend{plugin: p}
	cfg, err := storekit.ParseConfig(b.Info().Options, raw)
	if err != nil {
		return err
	}
	if b.store, _, err = p.Open(ctx, cfg); err != nil {
		return err
	}
	defer b.Close(ctx)
	if _, ok := b.store.(*cells); ok { // a job that is written gives what its cell keeps keys of their own
		jobs, _, err := b.store.Read(ctx, []Range{under("job.", math.MaxInt)})
		if err := errors.Join(err, b.put(ctx, "job.", jobs...)); err != nil {
			return err
		}
	}
	all, _, err := b.store.Read(ctx, []Range{{From: "-", To: "~", Limit: 1_000_000}})
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(x, y Record) int { return strings.Compare(x.Key, y.Key) })
	b.space = spaceOf(cfg.String("namespace"))
	n := 0
	for _, r := range all {
		kind, _, _ := strings.Cut(r.Key, ".")
		ofJob := kind == "job" || kind == "run"
		text := string(r.Data)
		switch {
		case what == "dump":
			fmt.Fprintln(out, r.Key, text)
			continue
		case what == "newer" && r.Key == formatKey:
			text = strconv.Itoa(Format + 1)
		case what == "unknown" && ofJob: // a field into each object
			parts := strings.Split(text, `{"`)
			for i := range parts[1:] {
				n++
				field := fmt.Sprintf(`"later%d":{"a":[1]}`, n)
				fmt.Fprintln(out, field)
				parts[i+1] = "{" + field + `,"` + parts[i+1]
			}
			text = strings.Join(parts, "")
		case what == "damage" && ofJob:
			text = damages[n%len(damages)](text)
			n++
			fmt.Fprintln(out, r.Key, text)
		case what == "drop",
			what == "clear" && strings.HasPrefix(r.Key, b.space.under(kind)):
			text = ""
		default:
			continue
		}
		if err := b.put(ctx, r.Key, Record{r.Key, []byte(text)}); err != nil {
			return err
		}
	}
	return nil
}

// damages are what a stranger might leave of a record. The suite has few then, so they
// are few; and they are JSON, for stores that take nothing else.
var damages = []func(text string) string{
	func(text string) string { return string(marshal(text[:len(text)/2])) },
	func(string) string { return "{}" },
	func(text string) string { return strings.Replace(text, `Z"`, `soon"`, 1) },
}

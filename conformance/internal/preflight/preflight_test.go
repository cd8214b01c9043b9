package preflight

import (
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

func TestNeededImages(t *testing.T) {
	t.Setenv("ANARCHON_IMAGE_REPLACED_1", "mine/server:1")
	specs := map[string]containers.Spec{
		"db":       {Image: "db-1", Disk: containers.Disk{Preload: true}},
		"db2":      {Image: "db-2"},
		"pooler":   {Image: "pooler-1", Env: map[string]string{"DB": "${db.ip}"}},
		"official": {Image: "redis:8"},
		"replaced": {Image: "replaced-1"},
		"a":        {Image: "a-1", Env: map[string]string{"PEER": "${b.ip}"}},
		"b":        {Image: "b-1", Env: map[string]string{"PEER": "${a.ip}"}},
	}
	for _, tc := range []struct {
		name      string
		url       any
		overrides map[string]string
		want      []string
	}{
		{name: "one server", url: "x://${db2}/0", want: []string{"db-2"}},
		{name: "list", url: []any{"${db2}", "${db}"}, want: []string{"db-1", "db-2", "disk-stall"}},
		{name: "server behind a pooler", url: "${pooler}", want: []string{"db-1", "disk-stall", "pooler-1"}},
		{name: "cycle", url: "${a}", want: []string{"a-1", "b-1"}},
		{name: "images that are pulled", url: "${official},${replaced}"},
		{name: "the user's server", url: "${db}", overrides: map[string]string{"url": "x://mine"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := neededImages(specs, map[string]any{"url": tc.url}, tc.overrides)
			slices.Sort(got)
			if !slices.Equal(got, tc.want) {
				t.Errorf("images = %q, want %q", got, tc.want)
			}
		})
	}
}

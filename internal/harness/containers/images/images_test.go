package images

import "testing"

func TestErrorGivesRemedy(t *testing.T) {
	t.Setenv("ANARCHON_IMAGE_REPLACED_1", "anarchon/mine:local")
	for _, tc := range []struct {
		missing []string
		want    string
	}{
		{
			missing: []string{"db-1", "anarchon/cache-1:local", "db-1"},
			want: "the container engine has no image anarchon/cache-1:local or anarchon/db-1:local; " +
				"in a clone of anarchon, run: make images IMAGES='cache-1 db-1'",
		},
		{
			missing: []string{"replaced-1"},
			want: "the container engine has no image anarchon/mine:local, which ANARCHON_IMAGE_REPLACED_1 names; " +
				"pull or build that image, or unset the variable",
		},
		{
			missing: []string{"anarchon/db:1"},
			want:    "the container engine has no image anarchon/db:1; build that image, because a name below anarchon/ is never pulled",
		},
	} {
		if err := explain(tc.missing); err == nil || err.Error() != tc.want {
			t.Errorf("explain(%q) = %v, want %s", tc.missing, err, tc.want)
		}
	}
}

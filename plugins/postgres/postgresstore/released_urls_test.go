package postgresstore

import "testing"

// Earlier releases accept these urls, although other values of replication are refused.
func TestReleasedURLsAreAccepted(t *testing.T) {
	for _, url := range []string{"postgres://h/d?replication=false", "host=h replication=0"} {
		if _, err := (&settings{url: url}).parse(); err != nil {
			t.Errorf("url %q: %v", url, err)
		}
	}
}

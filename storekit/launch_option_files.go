package storekit

import (
	"sync"
	"time"
)

// lastValues holds the last usable contents of the files that were given as "@FILE". It is safe for
// concurrent use.
type lastValues struct {
	byFile sync.Map // path to string
}

// read returns the contents of file or, if the file is unusable, the contents that read
// last returned. ok is false if there are neither.
func (l *lastValues) read(file string) (value string, ok bool) {
	if value, err := rereadValue(file); err == nil {
		l.byFile.Store(file, value)
		return value, true
	}

	last, _ := l.byFile.Load(file)
	value, ok = last.(string)
	return value, ok
}

// filePollInterval is how often the host reads the files of a plugin's options. It is long because a
// read can be a request to a secret manager, as on Cloud Run. It is constant except in tests.
var filePollInterval = time.Minute

// pollFiles reads the given files until Close begins. A plugin follows a rotation by itself, so the
// host needs the new value too: to redact it, and to restart the plugin with it, even if the file has
// become blank or missing by then. Close does not wait for pollFiles, because a read can hang.
func (c *Client) pollFiles(files map[string]string) {
	ticker := time.NewTicker(filePollInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ticker.C:
		case <-c.closing.Done():
			return
		}

		if g := c.current(); g != nil {
			g.log.Scrub("") // registers the secrets whose files have changed
		}

		for _, file := range files {
			c.lastValues.read(file)
		}
	}
}

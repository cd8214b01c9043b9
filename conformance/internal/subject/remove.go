package subject

import (
	"context"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/storekit"
)

// The errors with which RemoveNamespace makes its check skip.
const (
	removalUnsupported kit.RemovalSkipped = "the plugin does not implement the removal of a namespace, which is optional"
	removalUnsafe      kit.RemovalSkipped = skip.NotCovered + "a broken Remove can delete every namespace of a store, " +
		"so the suite calls Remove only on a store that it created; " +
		"define a container or use ${tmp} in the settings, and omit -config"
)

// RemoveNamespace implements [kit.Remover]. It removes nothing unless the suite created the store.
func (p *Plugin) RemoveNamespace(ctx context.Context, namespace string) error {
	if !p.ownsStore() {
		return removalUnsafe
	}

	err := storekit.Remove(ctx, p.Launch(namespace, nil))
	// Compare the text, because the error may have been printed by the plugin's process.
	if err != nil && strings.Contains(err.Error(), inspection.CannotRemove) {
		return removalUnsupported
	}
	return err
}

// ownsStore reports whether the store is in a container or a directory that the suite created. A
// settings file can name a user's server too, so the absence of -config is not sufficient.
func (p *Plugin) ownsStore() bool {
	if p.userSupplied {
		return false
	}

	usesSuiteContainer := len(p.named) > 0
	if usesSuiteContainer {
		return true
	}

	// An address that is unusable, such as one of several, still shows that there is a server.
	addr, whyUnusable := p.serverAddress()
	if addr != "" || whyUnusable != "" {
		return false
	}

	return p.storesInTempDir()
}

// storesInTempDir reports whether an option contains the directory that ${tmp} expands to, and no
// other option is a URL, which could name a server without a port.
func (p *Plugin) storesInTempDir() bool {
	// mapStrings only visits the strings here, and changes none.
	inTempDir, hasURL := false, false
	mapStrings(p.config, func(text string) string {
		if strings.Contains(text, p.data) {
			inTempDir = true
		} else if strings.Contains(text, "://") {
			hasURL = true
		}
		return text
	})
	return inTempDir && !hasURL
}

// Package pluginfile holds the rules that storekit and the command share when they search for a
// plugin's executable.
package pluginfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/platform"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// Prefix starts the file name of a plugin.
const Prefix = "anarchon-plugin-"

// SplitDirs returns the directories in a value of ANARCHON_PLUGIN_DIR. It omits an empty entry, as
// from "$UNSET:/opt/plugins", which would select the working directory.
func SplitDirs(list string) []string {
	return slices.DeleteFunc(filepath.SplitList(list), func(dir string) bool { return dir == "" })
}

// ErrUnrelated explains why a search skips a file for which IsUnrelated is true.
var ErrUnrelated = errors.New("it seems to be an unrelated program; if it is a plugin, start its name with anarchon-plugin-")

// marker is in the code of every plugin, because it is part of the name of the gRPC service.
const marker = "anarchon"

// IsUnrelated reports whether the executable at path only shares its name with a plugin, as the
// mysql client does. It does not start the file. inPluginDir is true if the user has configured the
// file's directory for plugins. A file that cannot be read counts as a plugin.
func IsUnrelated(path string, inPluginDir bool) bool {
	name := platform.ProgramName(path)
	if strings.Contains(name, marker) {
		return false
	}

	// Even a configured directory, such as /usr/local/bin, may hold the programs of a bundled store.
	isThirdParty := !storeurl.IsBundled(name)
	if inPluginDir && isThirdParty {
		return false
	}

	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	content := bufio.NewReaderSize(file, 64<<10)

	// A script that only starts the real plugin need not contain the marker.
	start, _ := content.Peek(2)
	isScript := string(start) == "#!"
	if isScript && (inPluginDir || isThirdParty) {
		return false
	}
	return lacksMarker(content)
}

// lacksMarker reports whether content ends without an occurrence of marker.
func lacksMarker(content *bufio.Reader) bool {
	for {
		chunk, err := content.Peek(content.Size())
		if bytes.Contains(chunk, []byte(marker)) {
			return false
		}
		if err != nil {
			return err == io.EOF
		}
		content.Discard(len(chunk) - len(marker)) // the marker may span two chunks
	}
}

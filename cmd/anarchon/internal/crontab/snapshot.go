package crontab

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Snapshot identifies what [Load] reads from a path.
type Snapshot struct {
	// IsEmpty reports whether the path is missing or holds nothing but white space.
	IsEmpty bool

	digest [sha256.Size]byte
	files  []fileState // in the order of their paths
}

// fileState holds what [Snapshot.CutFile] compares.
type fileState struct {
	path       string
	info       fs.FileInfo
	endsInLine bool // text follows the last line break
}

// Equal reports whether two snapshots have the same content.
func (s Snapshot) Equal(other Snapshot) bool { return s.digest == other.digest }

// CutFile returns the path of a file whose writer has stalled or failed since earlier, or "". Such a
// file was overwritten in place, has become shorter, and has lost its final line break. A missing
// line break alone is no evidence, because many editors and ConfigMaps omit it.
func (s Snapshot) CutFile(earlier Snapshot) string {
	for _, file := range s.files {
		isCutFrom := func(old fileState) bool {
			return !old.endsInLine && file.info.Size() < old.info.Size() && os.SameFile(file.info, old.info)
		}
		if file.endsInLine && slices.ContainsFunc(earlier.files, isCutFrom) {
			return file.path
		}
	}
	return ""
}

// TakeSnapshot reads the file or directory at path, which must not be a pipe. An error counts as
// content, so that the snapshot changes when a file's owner or mode is repaired.
func TakeSnapshot(path string) Snapshot {
	hash := sha256.New()
	isEmpty := true
	var files []fileState
	add := func(file, text string, err error) {
		fmt.Fprintf(hash, "%q %v %d %s", file, err, len(text), text)
		isUnreadable := err != nil && !errors.Is(err, fs.ErrNotExist)
		if isUnreadable || strings.TrimSpace(text) != "" {
			isEmpty = false
		}

		if info, err := os.Stat(file); err == nil && text != "" {
			files = append(files, fileState{path: file, info: info, endsInLine: !strings.HasSuffix(text, "\n")})
		}
	}

	if isDirectory(path) {
		entries, err := os.ReadDir(path)
		add(path, "", err)
		for _, entry := range entries {
			switch file := filepath.Join(path, entry.Name()); {
			case isIgnored(file):
			case crontabName.MatchString(entry.Name()):
				text, err := readTrustedFile(file)
				add(file, text, err)
			default:
				add(file, "", nil) // Load only warns about the name
			}
		}
	} else {
		data, err := readFile(path)
		add(path, string(data), cmp.Or(err, CheckWorldWritable(path)))
	}

	return Snapshot{IsEmpty: isEmpty, digest: [sha256.Size]byte(hash.Sum(nil)), files: files}
}

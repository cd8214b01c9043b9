package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

var (
	licenseName = regexp.MustCompile(`(?i)^((un)?licen[sc]e|copying)([-_.]|$)`)
	noticeName  = regexp.MustCompile(`(?i)^(notices?|copyright|patents)([-_.]|$)`)
)

// component is a module, or Go's runtime and standard library.
type component struct {
	name   string // includes the version
	source string // how to get the source code, which MPL-2.0 requires a distributor to state
	root   string

	// dirs has the directories of the linked packages and their parents, relative to root. A
	// package that was copied from another project often has its own license.
	dirs map[string]bool
}

// listedPackage is a package as go list prints it.
type listedPackage struct {
	Dir      string
	Root     string
	Standard bool
	Module   struct {
		Path, Version, Dir string
		Main               bool
	}
}

// linkedComponents returns the components that the programs import on target, sorted by name.
func linkedComponents(target string, programs []string) ([]*component, error) {
	system, arch, _ := strings.Cut(target, "/")
	cmd := exec.Command("go", append([]string{"list", "-deps", "-json=Dir,Root,Standard,Module"}, programs...)...)
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list for %s: %w", target, err)
	}

	byName := map[string]*component{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if p.Module.Main {
			continue
		}

		c := newComponent(p)
		if byName[c.name] == nil {
			byName[c.name] = c
		}
		if err := byName[c.name].addPackage(p.Dir); err != nil {
			return nil, err
		}
	}

	compareNames := func(a, b *component) int { return strings.Compare(a.name, b.name) }
	return slices.SortedFunc(maps.Values(byName), compareNames), nil
}

// newComponent returns the component to which p belongs.
func newComponent(p listedPackage) *component {
	dirs := map[string]bool{".": true}
	if p.Standard {
		return &component{name: "Go (" + runtime.Version() + ")", source: "https://go.dev/dl/", root: goLicenseDir(p.Root), dirs: dirs}
	}

	name := p.Module.Path + "@" + p.Module.Version
	return &component{name: name, source: "go mod download -json " + name, root: p.Module.Dir, dirs: dirs}
}

// goLicenseDir returns the directory that has Go's license. Homebrew installs Go in libexec, and
// moves the license to the directory above.
func goLicenseDir(goroot string) string {
	_, err := os.Stat(filepath.Join(goroot, "LICENSE"))
	if err != nil && filepath.Base(goroot) == "libexec" {
		return filepath.Dir(goroot)
	}
	return goroot
}

func (c *component) addPackage(absoluteDir string) error {
	dir, err := filepath.Rel(c.root, absoluteDir)
	if err != nil {
		return err
	}

	for ; dir != "."; dir = filepath.Dir(dir) {
		c.dirs[dir] = true
	}
	return nil
}

// legalFiles returns the licenses and notices that apply to the linked packages, relative to c.root.
func (c *component) legalFiles() ([]string, error) {
	var files []string
	hasLicense := false
	for _, dir := range slices.Sorted(maps.Keys(c.dirs)) {
		entries, err := os.ReadDir(filepath.Join(c.root, dir))
		if err != nil {
			return nil, err
		}

		for _, entry := range entries {
			name := entry.Name()
			if entry.IsDir() || filepath.Ext(name) == ".go" {
				continue
			}

			isLicense := licenseName.MatchString(name)
			if isLicense || noticeName.MatchString(name) {
				files = append(files, filepath.Join(dir, name))
			}
			if isLicense && dir == "." {
				hasLicense = true
			}
		}
	}

	if !hasLicense {
		return nil, fmt.Errorf("%s has no license file in %s, and a release must include one; "+
			"use a copy that has the file, or add the file's name to licenseName in tools/notices", c.name, c.root)
	}
	return files, nil
}

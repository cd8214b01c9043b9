package storekit

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/mod/semver"
)

// checkPins validates the syntax of SHA256 and MinVersion.
func (p Plugin) checkPins() error {
	var errs []error
	sum, err := hex.DecodeString(p.SHA256)
	isChecksum := err == nil && len(sum) == sha256.Size
	if p.SHA256 != "" && !isChecksum {
		errs = append(errs, fmt.Errorf("SHA256 is %q; it must be 64 hexadecimal digits, as sha256sum prints them", clip(p.SHA256)))
	}

	if p.MinVersion != "" {
		if err := checkSemver(p.MinVersion); err != nil {
			errs = append(errs, fmt.Errorf("MinVersion: %w", err))
		}
	}
	return errors.Join(errs...)
}

// checkSum verifies the SHA-256 checksum of the file at path. An empty want accepts any file.
func checkSum(path, want string) error {
	if want == "" {
		return nil
	}

	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("cannot read the plugin file to verify its checksum: %w", err)
	}
	defer f.Close()

	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return fmt.Errorf("cannot read the plugin file to verify its checksum: %w", err)
	}

	if got := hex.EncodeToString(h.Sum(nil)); !strings.EqualFold(got, want) {
		return fmt.Errorf("the plugin file has the SHA-256 sum %s, but %s is pinned: "+
			"the file is a different build or was modified, so it was not started", got, strings.ToLower(want))
	}
	return nil
}

// checkVersion verifies that a plugin's version is at least minimum, which checkPins has validated.
func checkVersion(has, minimum string) error {
	if err := checkSemver(has); err != nil {
		return fmt.Errorf("cannot compare the plugin's version with the minimum version %s: %w", minimum, err)
	}

	if semver.Compare(withV(has), withV(minimum)) < 0 {
		return fmt.Errorf("the plugin's version is %s, but at least %s is required: install a newer plugin", clip(has), minimum)
	}
	return nil
}

// checkSemver returns an error unless s is a complete semantic version (semver.org 2.0.0).
func checkSemver(s string) error {
	v := withV(s)
	if semver.Canonical(v)+semver.Build(v) != v {
		return fmt.Errorf("%q is not a semantic version; write it as 1.2.3 or 1.2.3-rc.1", clip(s))
	}
	return nil
}

// withV adds the "v" prefix that package semver requires.
func withV(s string) string { return "v" + strings.TrimPrefix(s, "v") }

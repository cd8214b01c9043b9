package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// variant is a variant in a conformance.yaml, with the images that its servers need.
type variant struct {
	name   string
	images []string
}

// settings holds the parts of a conformance.yaml that determine the images. Package
// conformance/subject reads the whole file, but compiling it would delay the first test.
type settings struct {
	Containers map[string]container
	Variants   yaml.Node // a node keeps the order of the file
}

type container struct {
	Image string
	Disk  struct{ Preload bool }
	Other map[string]any `yaml:",inline"`
}

// stallImage is the image that a container with "disk: {preload: true}" needs besides its own.
const stallImage = "disk-stall"

// placeholder matches a reference to a container: ${NAME} or ${NAME.ip}.
var placeholder = regexp.MustCompile(`\$\{([\w-]+)(?:\.ip)?\}`)

// readVariants returns the variants of a conformance.yaml, in the order of the file.
func readVariants(file string) ([]variant, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var s settings
	if err := yaml.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var found []variant
	for pair := range slices.Chunk(s.Variants.Content, 2) {
		var value any
		if err := pair[len(pair)-1].Decode(&value); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		found = append(found, variant{name: pair[0].Value, images: s.appendImages(nil, value)})
	}
	return found, nil
}

// appendImages appends the images of the containers that value refers to, directly or through
// another container.
func (s *settings) appendImages(images []string, value any) []string {
	for _, match := range placeholder.FindAllStringSubmatch(fmt.Sprint(value), -1) {
		c, ok := s.Containers[match[1]]
		if !ok || slices.Contains(images, c.Image) {
			continue
		}
		images = s.appendImages(append(images, c.Image), c.Other)
		if c.Disk.Preload && !slices.Contains(images, stallImage) {
			images = append(images, stallImage)
		}
	}
	return images
}

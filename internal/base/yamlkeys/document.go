package yamlkeys

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Document parses a YAML file and returns its root node, or nil if the file is empty. It rejects a
// second document, because settings after "---" would otherwise be silently ignored.
func Document(b []byte) (*yaml.Node, error) {
	var first, second yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(b))
	switch err := d.Decode(&first); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, explainSyntaxError(b, truncateError(err))
	}

	switch err := d.Decode(&second); {
	case err == nil:
		return nil, fmt.Errorf("line %d: a second document begins; only one YAML document is allowed, so remove the %q", second.Line, "---")
	case !errors.Is(err, io.EOF):
		return nil, explainSyntaxError(b, truncateError(err))
	}

	if len(first.Content) == 0 {
		return nil, nil
	}
	return first.Content[0], nil
}

// truncateError shortens an error of the YAML parser, which quotes an unknown anchor in full.
func truncateError(err error) error {
	const maxLength = 300
	if len(err.Error()) <= maxLength {
		return err
	}
	return errors.New(textutil.Clip(err.Error(), maxLength))
}

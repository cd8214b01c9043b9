package cli

import (
	"cmp"
	"os"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
)

// OperatorName returns by, or user@host if by is empty. It checks that the name leaves room for the
// suffix [store.ForAll].
func OperatorName(by string) (string, error) {
	if by == "" {
		name := "anarchon"
		if u, err := user.Current(); err == nil && u.Username != "" {
			name = u.Username
		}
		host, _ := os.Hostname()
		by = strings.ToValidUTF8(name+"@"+cmp.Or(host, "unknown"), "?")
	}
	return by, store.CheckName("by", by+strings.Repeat(" ", len(store.ForAll)))
}

// ValidateJobNames checks that each argument is a valid job name.
func ValidateJobNames(_ *cobra.Command, names []string) error {
	for _, name := range names {
		if err := store.CheckName("job", name); err != nil {
			return Usage(err)
		}
	}
	return nil
}

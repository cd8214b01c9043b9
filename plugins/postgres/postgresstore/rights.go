package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/pgschema"
)

// checkRights names the rights that the role lacks, as statements that grant
// them.
func (f *inspection) checkRights(ctx context.Context) error {
	grants, err := f.lacking(ctx, "rights", functionNames)
	if err != nil || len(grants) == 0 {
		return err
	}
	for i := range grants {
		grants[i] += " TO " + quoteName(f.role)
	}
	return fmt.Errorf("%w: postgres: role %q lacks rights on schema %q: %s", store.ErrInvalid, f.role, f.schema, strings.Join(grants, "; "))
}

// GrantsSQL returns the statements that let a role use a schema that is set up:
// all rights that a plugin's role needs, and none to change the schema. An error
// is a [store.InvalidError].
func GrantsSQL(schema, role string) (string, error) {
	if err := errors.Join(checkSchema(schema), pgschema.CheckRole(role)); err != nil {
		return "", err
	}
	return pgschema.Grants(schema, role), nil
}

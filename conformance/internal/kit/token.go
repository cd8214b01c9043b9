package kit

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// maxTokenLead is how far a token may be ahead of the store's clock. The rules take a greater lead to
// mean that the clock has gone back since the grant.
const maxTokenLead = time.Minute

// TokenAhead returns what to expect instead if a lease store's response has a token that is far ahead
// of its time, or else "". It applies only to a job whose store's clock has not gone back.
func TokenAhead(a store.ClaimAnswer) (want string) {
	limit := a.Now + maxTokenLead.Milliseconds()
	if int64(a.Token) <= limit {
		return ""
	}
	return fmt.Sprintf("a token of at most %d: a token is max(last token of the job + 1, now in milliseconds), "+
		"and one that is more than a minute ahead means that the store's clock has gone back", limit)
}

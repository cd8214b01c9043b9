package modelwalk

import (
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// tokenMap pairs the tokens of a model with those of a backend whose server assigns
// its own. See [Walk.ServerTokensAndTimes].
type tokenMap struct {
	toBackend, toModel map[scopedToken]store.Token
	highest            map[*Namespace]store.Token // of the backend
}

type scopedToken struct {
	namespace *Namespace
	token     store.Token
}

func newTokenMap() tokenMap {
	return tokenMap{
		toBackend: map[scopedToken]store.Token{},
		toModel:   map[scopedToken]store.Token{},
		highest:   map[*Namespace]store.Token{},
	}
}

// translateClaim replaces the token in the model's answer with the backend's. It pairs
// the tokens of a new grant, whose token must be the highest so far.
func (m tokenMap) translateClaim(ns *Namespace, got store.ClaimAnswer, want *store.ClaimAnswer) error {
	if got.Verdict != store.VerdictWon || want.Verdict != store.VerdictWon {
		want.Token = got.Token
		return nil
	}

	key := scopedToken{namespace: ns, token: want.Token}
	if _, paired := m.toBackend[key]; !paired {
		if got.Token <= m.highest[ns] {
			return fmt.Errorf("token %d was granted after token %d", got.Token, m.highest[ns])
		}
		m.toBackend[key] = got.Token
		m.toModel[scopedToken{namespace: ns, token: got.Token}] = want.Token
		m.highest[ns] = got.Token
	}

	want.Token = m.toBackend[key]
	return nil
}

// translateAttempt checks the times of the backend's attempt, and replaces the times
// and the token of the model's attempt with the backend's.
func (m tokenMap) translateAttempt(ns *Namespace, got store.Attempt, want *store.Attempt) error {
	ended := got.EndedAt != 0
	running := got.Status == store.StatusRunning
	contradictsStatus := (running && ended) || (!running && !ended)
	endsBeforeStart := ended && got.EndedAt < got.StartedAt
	if got.StartedAt == 0 || contradictsStatus || endsBeforeStart {
		return fmt.Errorf("attempt has inconsistent times: %+v", got)
	}

	want.StartedAt = got.StartedAt
	want.EndedAt = got.EndedAt
	want.Token = m.toBackend[scopedToken{namespace: ns, token: want.Token}]
	return nil
}

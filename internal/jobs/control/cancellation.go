package control

import (
	"encoding/json"

	"github.com/anarchon-go/anarchon/core/store"
)

// ackSize is the space that is reserved in the namespace record for each acknowledgement.
const ackSize = 256

// AddCancellation adds c, unless the run already has a cancellation. It returns false if the record
// would have too little space left for the updates that instances make.
func (n *Namespace) AddCancellation(c Cancellation) bool {
	if n.Cancellation(c.Job, c.Slot) != nil {
		return true
	}

	next := n.Clone()
	next.Cancellations = append(next.Cancellations, c)
	if err := next.Prune(c.At); err != nil {
		return false
	}

	sizeWithAcks := encodedSize(next) + ackSize*len(next.Cancellations)
	if sizeWithAcks > store.MaxControlValue {
		return false
	}

	*n = next
	return true
}

// encodedSize returns the size of a record, or of a part of one, in the store.
func encodedSize(v any) int {
	data, _ := json.Marshal(v) // see Versioned.Encode
	return len(data)
}

package control

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// storedDefinition is the stored form of a Definition. A one-off job stores ExtendedCatchUp under a key of
// its own, which is the only one that the previous release reads for such a job.
type storedDefinition struct {
	definitionFields
	OneOffCatchUp time.Duration `json:"oneOffCatchUp,omitempty"`
}

// definitionFields is a Definition without its methods, which package json would otherwise call again.
type definitionFields Definition

// MarshalJSONTo writes the stored form, with the options of the encoder.
func (d Definition) MarshalJSONTo(encoder *jsontext.Encoder) error {
	stored := storedDefinition{definitionFields: definitionFields(d)}
	if d.IsOneOff() {
		stored.OneOffCatchUp = d.ExtendedCatchUp
		stored.ExtendedCatchUp = 0
	}
	return json.MarshalEncode(encoder, &stored)
}

// UnmarshalJSONFrom reads the stored form, with the options of the decoder.
func (d *Definition) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	var stored storedDefinition
	if err := json.UnmarshalDecode(decoder, &stored); err != nil {
		return err
	}

	*d = Definition(stored.definitionFields)
	if d.IsOneOff() {
		d.ExtendedCatchUp = stored.OneOffCatchUp
	}
	return nil
}

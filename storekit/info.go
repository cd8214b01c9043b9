package storekit

import (
	"fmt"
	"strconv"
	"strings"

	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// Info describes a plugin. It is available before the plugin is configured.
type Info struct {
	Name       string   `json:"name"`       // e.g. "sqlite"
	Version    string   `json:"version"`    // semantic version of the plugin
	Strategies []string `json:"strategies"` // variants that an option selects; empty if there is only one
	Options    []Option `json:"options"`
	// Protocols are the protocol versions that the plugin serves; the SDK fills
	// it in.
	Protocols []int `json:"protocols"`
}

// OptionType is the type of an option's value.
type OptionType string

const (
	TypeString   OptionType = "string"
	TypeInt      OptionType = "int"
	TypeBool     OptionType = "bool"
	TypeDuration OptionType = "duration" // JSON: a string as time.ParseDuration reads it, e.g. "5m"
	TypeStrings  OptionType = "strings"  // JSON: a list of strings, or one string with commas
)

// Option describes one configuration option of a plugin. Validation rejects values of the wrong
// type and unknown options, and suggests the closest known name.
type Option struct {
	Name     string     `json:"name"` // lowerCamelCase
	Type     OptionType `json:"type"`
	Required bool       `json:"required,omitempty"`
	Default  string     `json:"default,omitempty"` // in text form, such as "5m"; empty means the type's zero value
	Secret   bool       `json:"secret,omitempty"`  // never shown in logs or errors
	Enum     []string   `json:"enum,omitempty"`    // the allowed values; empty allows any
	Min      *int64     `json:"min,omitempty"`     // inclusive bound of an int, or of a duration in milliseconds
	Max      *int64     `json:"max,omitempty"`
	Help     string     `json:"help"` // one sentence, which should say when the default is suitable
}

// String formats the option for help text as "name (type, default)". For an enumeration, the
// allowed values replace the type.
func (o Option) String() string {
	kind, byDefault := string(o.Type), o.Default
	switch {
	case len(o.Enum) > 0:
		kind = strings.Join(o.Enum, "|")
	case o.Type == TypeString && byDefault != "":
		byDefault = strconv.Quote(byDefault)
	}

	if o.Secret {
		kind += ", secret"
	}
	switch {
	case o.Required:
		kind += ", required"
	case byDefault != "":
		kind += ", by default " + byDefault
	}
	return o.Name + " (" + kind + ")"
}

var wireTypes = map[OptionType]pb.OptionType{
	TypeString:   pb.OptionType_OPTION_TYPE_STRING,
	TypeInt:      pb.OptionType_OPTION_TYPE_INT,
	TypeBool:     pb.OptionType_OPTION_TYPE_BOOL,
	TypeDuration: pb.OptionType_OPTION_TYPE_DURATION,
	TypeStrings:  pb.OptionType_OPTION_TYPE_STRINGS,
}

func infoToProto(info Info) *pb.InfoResponse {
	p := &pb.InfoResponse{
		Name:       wire.Text(info.Name),
		Version:    wire.Text(info.Version),
		Strategies: wire.Texts(info.Strategies),
		Protocols:  []int32{ProtocolVersion},
	}

	for _, o := range info.Options {
		p.Options = append(p.Options, &pb.Option{
			Name:     wire.Text(o.Name),
			Type:     wireTypes[o.Type],
			Required: o.Required,
			Default:  wire.Text(o.Default),
			Secret:   o.Secret,
			Min:      o.Min,
			Max:      o.Max,
			Help:     wire.Text(o.Help),
			Enum:     wire.Texts(o.Enum),
		})
	}
	return p
}

// infoFromProto decodes a plugin's Info. An option of an unknown type is an error because the host
// could neither validate nor redact its value.
func infoFromProto(p *pb.InfoResponse) (Info, error) {
	info := Info{Name: p.GetName(), Version: p.GetVersion(), Strategies: p.GetStrategies()}
	if info.Name == "" {
		return Info{}, fmt.Errorf("the plugin's Info has no name")
	}
	for _, v := range p.GetProtocols() {
		info.Protocols = append(info.Protocols, int(v))
	}

	for _, o := range p.GetOptions() {
		option := Option{
			Name:     o.GetName(),
			Required: o.GetRequired(),
			Default:  o.GetDefault(),
			Secret:   o.GetSecret(),
			Enum:     o.GetEnum(),
			Min:      o.Min,
			Max:      o.Max,
			Help:     o.GetHelp(),
		}

		for name, number := range wireTypes {
			if number == o.GetType() {
				option.Type = name
			}
		}
		if option.Type == "" {
			return Info{}, fmt.Errorf("the plugin's option %q has the type %d, which this host does not know", clip(o.GetName()), o.GetType())
		}
		info.Options = append(info.Options, option)
	}

	if err := checkSchema(info.Options); err != nil {
		return Info{}, fmt.Errorf("the plugin's option schema is invalid: %w", err)
	}
	return info, nil
}

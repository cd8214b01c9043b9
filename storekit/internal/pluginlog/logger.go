package pluginlog

import (
	"io"
	"log/slog"
	"strings"
	"time"
)

// NewLogger returns a plugin's logger, which writes JSON lines with the keys that any go-plugin host
// reads.
func NewLogger(w io.Writer, level string) *slog.Logger {
	var minLevel slog.Level
	_ = minLevel.UnmarshalText([]byte(level)) // an invalid level leaves the default, info

	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{
		Level: minLevel,
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) > 0 {
				return a
			}

			switch a.Key {
			case slog.TimeKey:
				if t, ok := a.Value.Any().(time.Time); ok {
					return slog.String("@timestamp", t.Format("2006-01-02T15:04:05.000000Z07:00"))
				}
			case slog.LevelKey:
				if l, ok := a.Value.Any().(slog.Level); ok {
					return slog.String("@level", strings.ToLower(l.String()))
				}
			case slog.MessageKey:
				if a.Value.Kind() == slog.KindString {
					return slog.String("@message", a.Value.String())
				}
			}
			return a
		},
	}))
}

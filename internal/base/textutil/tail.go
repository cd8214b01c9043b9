package textutil

import (
	"sync"
	"unicode/utf8"
)

// Tail returns at most the last maxBytes bytes of text, starting at a character boundary.
func Tail(text []byte, maxBytes int) []byte {
	if len(text) <= maxBytes {
		return text
	}

	text = text[len(text)-maxBytes:]
	for i := range min(len(text), utf8.UTFMax) {
		if utf8.RuneStart(text[i]) {
			return text[i:]
		}
	}
	return text
}

// TailBuffer keeps the last bytes that were written to it. It is safe for concurrent use.
type TailBuffer struct {
	Keep int // maximum number of bytes to keep

	mu   sync.Mutex
	text []byte
}

func (b *TailBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = Tail(append(b.text, p...), b.Keep)
	return len(p), nil
}

func (b *TailBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.text)
}

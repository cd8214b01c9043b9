package textutil

import "sync"

// TailBuffer keeps the last bytes that were written to it. It is safe for concurrent use.
type TailBuffer struct {
	Keep int // number of bytes to keep

	mu   sync.Mutex
	text []byte
}

func (b *TailBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = append(b.text, p...)
	b.text = b.text[max(0, len(b.text)-b.Keep):]
	return len(p), nil
}

func (b *TailBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.text)
}

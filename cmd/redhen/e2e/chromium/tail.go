package chromium

import "sync"

// tailBuffer is an [io.Writer] that retains only the last bytes written to it. It is safe for
// concurrent use.
type tailBuffer struct {
	mu  sync.Mutex // guards buf
	buf []byte
}

// Write appends b and discards the oldest bytes beyond the limit. It never fails.
func (t *tailBuffer) Write(b []byte) (int, error) {
	const maxBytes = 2000
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, b...)
	t.buf = t.buf[max(0, len(t.buf)-maxBytes):]
	return len(b), nil
}

// String returns the retained bytes.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}

package chromium

import "sync"

// tailBuffer keeps the end of what is written to it. It is safe for concurrent use.
type tailBuffer struct {
	mu  sync.Mutex // guards end
	buf []byte
}

// Write never fails.
func (t *tailBuffer) Write(b []byte) (int, error) {
	const maxBytes = 2000
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, b...)
	t.buf = t.buf[max(0, len(t.buf)-maxBytes):]
	return len(b), nil
}

// String is what was kept.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}

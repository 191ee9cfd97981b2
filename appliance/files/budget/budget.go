// Package budget bounds the memory of all requests that hold a whole document in memory.
//
// A request reserves what it may need before it allocates it, and keeps the reservation until it
// has been answered. When the budget is spent, it waits a little and is then refused.
package budget

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Total is the budget of a box in bytes. It leaves a 512 MB board room for everything else.
const Total = large + small

const (
	large = 128 << 20
	// small is set apart for reservations of up to smallRequest, so that they never wait behind large ones.
	small        = 32 << 20
	smallRequest = 1 << 20

	maxWait = 10 * time.Second
)

var (
	// ErrSpent says that other requests use the whole budget.
	ErrSpent = errors.New("memory budget is spent")
	// ErrTooLarge says that a body is longer than the limit.
	ErrTooLarge = errors.New("body is too large")
)

// Budget is shared by all frontends of a box. It is safe for concurrent use.
type Budget struct{ large, small *semaphore.Weighted }

// New returns an unspent budget.
func New() *Budget { return &Budget{semaphore.NewWeighted(large), semaphore.NewWeighted(small)} }

// reservation is what one request holds.
type reservation struct {
	budget *Budget

	mu   sync.Mutex // guards what follows
	size int64
	over bool
}

type key struct{}

// Handler lets the requests of next call Reserve.
func (b *Budget) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &reservation{budget: b}
		defer func() {
			held.mu.Lock()
			defer held.mu.Unlock()
			held.release()
			held.over = true
		}()
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), key{}, held)))
	})
}

func (r *reservation) pool(size int64) *semaphore.Weighted {
	if size <= smallRequest {
		return r.budget.small
	}
	return r.budget.large
}

func (r *reservation) release() {
	r.pool(r.size).Release(r.size)
	r.size = 0
}

// Reserve raises the reservation of the request to size bytes. Reservations do not add up, because
// a request handles one document at a time. It returns ErrSpent after ten seconds of waiting, and
// does nothing outside a request.
func Reserve(ctx context.Context, size int64) error {
	r, ok := ctx.Value(key{}).(*reservation)
	if !ok {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if size = min(size, large); size <= r.size || r.over {
		return nil
	}
	r.release() // two requests that hold a part each would wait for each other
	wait, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	if r.pool(size).Acquire(wait, size) != nil {
		return errors.Join(ErrSpent, ctx.Err())
	}
	r.size = size
	return nil
}

// ForText estimates the memory that parsing so many bytes of XML, iCalendar or vCard takes: some
// copies of the text, and a record for each line or element. The parsers limit the number of those.
func ForText(size int64) int64 { return 4*size + min(40*size, 40<<20) }

// ReadText reads a body of at most limit bytes, after reserving ForText of its size. size is the
// announced length, or negative if there is none.
func ReadText(ctx context.Context, body io.Reader, size, limit int64) ([]byte, error) {
	if size > limit {
		return nil, ErrTooLarge
	}
	var text []byte
	for _, room := range []int64{max(size, min(limit, 16<<10)), limit} { // most bodies without a length are short
		if err := Reserve(ctx, ForText(room)); err != nil {
			return nil, err
		}
		text = append(make([]byte, 0, room+1), text...)
		for len(text) < cap(text) {
			n, err := body.Read(text[len(text):cap(text)])
			if text = text[:len(text)+n]; err == io.EOF && int64(len(text)) <= limit {
				return text, nil
			} else if err != nil && err != io.EOF {
				return nil, err
			}
		}
	}
	return nil, ErrTooLarge
}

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

// TotalBytes is the budget of a box in bytes. It leaves a 512 MB board room for everything else.
const TotalBytes = largePoolBytes + smallPoolBytes

const (
	largePoolBytes = 128 << 20
	// smallPoolBytes is set apart for reservations of up to maxSmallReservation, so that they never wait behind large ones.
	smallPoolBytes      = 32 << 20
	maxSmallReservation = 1 << 20

	reserveTimeout = 10 * time.Second
)

var (
	// ErrExhausted says that other requests use the whole budget.
	ErrExhausted = errors.New("memory budget is spent")
	// ErrBodyTooLarge says that a body is longer than the limit.
	ErrBodyTooLarge = errors.New("body is too large")
)

// Budget is shared by all frontends of a box. It is safe for concurrent use.
type Budget struct{ largePool, smallPool *semaphore.Weighted }

// New returns an unspent budget.
func New() *Budget {
	return &Budget{semaphore.NewWeighted(largePoolBytes), semaphore.NewWeighted(smallPoolBytes)}
}

// reservation is what one request holds.
type reservation struct {
	budget *Budget

	mu          sync.Mutex // guards what follows
	size        int64
	requestDone bool
}

type reservationKey struct{}

// Handler lets the requests of next call Reserve.
func (b *Budget) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &reservation{budget: b}
		defer func() {
			held.mu.Lock()
			defer held.mu.Unlock()
			held.release()
			held.requestDone = true
		}()
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), reservationKey{}, held)))
	})
}

func (r *reservation) poolFor(size int64) *semaphore.Weighted {
	if size <= maxSmallReservation {
		return r.budget.smallPool
	}
	return r.budget.largePool
}

func (r *reservation) release() {
	r.poolFor(r.size).Release(r.size)
	r.size = 0
}

// Reserve raises the reservation of the request to size bytes. Reservations do not add up, because
// a request handles one document at a time. It returns ErrExhausted after ten seconds of waiting, and
// does nothing outside a request.
func Reserve(ctx context.Context, size int64) error {
	r, ok := ctx.Value(reservationKey{}).(*reservation)
	if !ok {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if size = min(size, largePoolBytes); size <= r.size || r.requestDone {
		return nil
	}
	r.release() // two requests that hold a part each would wait for each other
	wait, cancel := context.WithTimeout(ctx, reserveTimeout)
	defer cancel()
	if r.poolFor(size).Acquire(wait, size) != nil {
		return errors.Join(ErrExhausted, ctx.Err())
	}
	r.size = size
	return nil
}

// EstimateParseMemory estimates the memory that parsing so many bytes of XML, iCalendar or vCard takes: some
// copies of the text, and a record for each line or element. The parsers limit the number of those.
func EstimateParseMemory(size int64) int64 { return 4*size + min(40*size, 40<<20) }

// ReadText reads a body of at most limit bytes, after reserving EstimateParseMemory of its size. size is the
// announced length, or negative if there is none.
func ReadText(ctx context.Context, body io.Reader, size, limit int64) ([]byte, error) {
	if size > limit {
		return nil, ErrBodyTooLarge
	}
	var text []byte
	for _, capacity := range []int64{max(size, min(limit, 16<<10)), limit} { // most bodies without a length are short
		if err := Reserve(ctx, EstimateParseMemory(capacity)); err != nil {
			return nil, err
		}
		text = append(make([]byte, 0, capacity+1), text...)
		for len(text) < cap(text) {
			n, err := body.Read(text[len(text):cap(text)])
			if text = text[:len(text)+n]; err == io.EOF && int64(len(text)) <= limit {
				return text, nil
			} else if err != nil && err != io.EOF {
				return nil, err
			}
		}
	}
	return nil, ErrBodyTooLarge
}

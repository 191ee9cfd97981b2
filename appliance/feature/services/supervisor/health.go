package supervisor

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/sleep"
)

const (
	probeInterval = 10 * time.Second
	// hangTimeout is how long a program may leave a probe and all its visitors without an answer.
	hangTimeout = time.Minute
	// silenceTimeout is how long it may do so before it no longer counts as listening.
	silenceTimeout = 30 * time.Second
	// startTimeout replaces hangTimeout until a restarted program answers. It doubles whenever it
	// is exceeded. Before its first answer in a run or with new settings, a program has unlimited time.
	startTimeout = 5 * time.Minute
	// hungStopTimeout is how long a hung program may take to exit before it is killed.
	hungStopTimeout = 5 * time.Second

	probeRequest  = "GET / HTTP/1.1\r\nHost: localhost\r\nUser-Agent: redhen-health-check\r\nConnection: close\r\n\r\n"
	maxProbeBytes = 1 << 20
)

var (
	// ErrHung is the cause of the stop context of a program that failed the health check.
	ErrHung       = errors.New("no answer to HTTP requests")
	errNotStarted = errors.New("the program is not running")
)

// Program describes a program that has started.
type Program struct {
	Dial             func(context.Context) (net.Conn, error) // connects to its HTTP port
	SkipsHealthCheck bool
}

// monitor observes one execution of the program.
type monitor struct {
	Program
	hasAnswered atomic.Bool  // a response has begun with an HTTP status line
	reads       atomic.Int64 // counts the reads that returned data, for probes and visitors

	isSilent      atomic.Bool // for silenceTimeout
	onFirstAnswer func()
	answersProbes bool
}

// DialProgram connects a visitor to the running program. Whatever the program sends on the
// connection shows that it is only busy, even if it has no time for the health check.
func (s *Supervisor) DialProgram(ctx context.Context) (net.Conn, error) {
	if m := s.monitor.Load(); m != nil {
		return m.dial(ctx)
	}
	return nil, errNotStarted
}

// isListening reports whether the program's port accepts a connection, and the program does not
// seem to hang.
func (s *Supervisor) isListening() bool {
	if m := s.monitor.Load(); m != nil && m.isSilent.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	conn, err := s.DialProgram(ctx)
	switch {
	case errors.Is(err, errNotStarted):
		return false
	case err != nil && !s.isPortClosed:
		s.Logger.Warn("the program is not listening; unless it is starting or stopping, check its port", "err", err)
	case err == nil && s.isPortClosed:
		s.Logger.Info("the program is listening")
	}
	s.isPortClosed = err != nil
	return err == nil && conn.Close() == nil
}

// executeOnce calls Execute, and ends the program if it hangs. It updates startLimit, which is the
// time for the program's first answer, or zero for no limit.
func (s *Supervisor) executeOnce(stop, kill context.Context, g Grant, startLimit *time.Duration) error {
	stop, requestStop := context.WithCancelCause(stop)
	kill, killNow := context.WithCancel(kill)
	var check sync.WaitGroup
	g.Started = func(p Program) {
		m := &monitor{Program: p, onFirstAnswer: s.renewSoon}
		s.monitor.Store(m)
		check.Go(func() {
			if !p.SkipsHealthCheck && m.awaitHang(stop, *startLimit) {
				requestStop(ErrHung)
				_ = sleep.For(kill, hungStopTimeout) // ends early if the program exits
				killNow()
			}
		})
	}
	err := s.Execute(stop, kill, g)
	requestStop(err)
	killNow()
	check.Wait()
	if errors.Is(context.Cause(stop), ErrHung) {
		err, *startLimit = ErrHung, 2**startLimit
	}
	if m := s.monitor.Swap(nil); errors.Is(err, ErrRestart) { // an update may migrate the data
		*startLimit = 0
	} else if m != nil && m.hasAnswered.Load() {
		*startLimit = startTimeout
	}
	return err
}

// awaitHang probes the program until it hangs or ctx is done, and reports whether it hangs. A probe
// waits as long as a busy program needs, so that probes do not pile up in its queue.
func (m *monitor) awaitHang(ctx context.Context, startLimit time.Duration) bool {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	probes.Go(func() {
		for m.probe(ctx); sleep.For(ctx, probeInterval) == nil; {
			m.probe(ctx)
		}
	})
	var reads int64
	for silence := time.Second; sleep.For(ctx, time.Second) == nil; silence += time.Second {
		if n := m.reads.Load(); n != reads {
			reads, silence = n, 0
		}
		m.isSilent.Store(silence >= silenceTimeout && (startLimit > 0 || m.hasAnswered.Load()))
		if m.hasAnswered.Load() && silence >= probeInterval+hangTimeout || startLimit > 0 && silence >= startLimit {
			return true
		}
	}
	return false
}

// probe sends one request. It ignores errors, because only the data that it reads counts.
func (m *monitor) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, hangTimeout)
	defer cancel()
	conn, err := m.dial(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	io.WriteString(conn, probeRequest)
	if _, err := conn.Read(make([]byte, 512)); err == nil {
		m.answersProbes = true
		conn.SetDeadline(time.Now().Add(time.Second)) // the program may keep the connection open
		io.CopyN(io.Discard, conn, maxProbeBytes)     // spares the program a broken pipe
	} else if ctx.Err() == nil && !m.answersProbes {
		m.reads.Add(1) // this program only answers visitors, but it was able to close the connection
	}
}

func (m *monitor) dial(ctx context.Context) (net.Conn, error) {
	conn, err := m.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return monitoredConn{conn, m}, nil
}

type monitoredConn struct {
	net.Conn
	monitor *monitor
}

func (c monitoredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.monitor.reads.Add(1)
		if bytes.HasPrefix(p[:n], []byte("HTTP/")) && !c.monitor.hasAnswered.Swap(true) {
			c.monitor.onFirstAnswer()
		}
	}
	return n, err
}

// CloseWrite passes on the end of a visitor's data.
func (c monitoredConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

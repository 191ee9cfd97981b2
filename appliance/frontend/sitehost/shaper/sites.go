package shaper

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/site"
)

const (
	filmRate  = 500_000 // bytes a second
	filmStart = 4 * time.Second
	large     = 2 << 20 // bytes; more take a place among the files, or the films
	headers   = 400     // bytes that an answer costs without a body

	crowdedFor = time.Minute            // for the place of an answer: the line may be slow
	computing  = 100 * time.Millisecond // what takes longer waits for something else than the processor
	listening  = 2 * time.Second        // what has said nothing for so long waits for news, and needs no place
)

// Sites returns next within the share of the visitors. When the month is spent, only people of the circle get through.
func (l *Line) Sites(next site.Server) site.Server { return sites{l, next} }

type sites struct {
	line *Line
	next site.Server
}

// ServeSite implements site.Server.
func (s sites) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if !Outside(source(r)) {
		s.next.ServeSite(w, r, v)
		return
	}
	a := &answer{line: s.line, visit: v}
	a.paced = paced{w, r.Context(), slice, a.turn}
	defer a.leave()
	if err := a.enter(r); err != nil {
		a.refuse(err)
		return
	}
	s.next.ServeSite(a, r, v)
}

// answer is that of a site to somebody outside.
type answer struct {
	paced
	line  *Line
	visit site.Visit

	held    []func() // gives places back
	worked  func()
	silence *time.Timer
	begun   bool
	refused error
	film    time.Time // when the next bytes of a film are due; zero for all else
}

// enter waits for a place of the visitor's own, one of the line, and one of the processor.
func (a *answer) enter(r *http.Request) error {
	if a.visit.Who == "" && a.line.Month().Spent() {
		return ErrSpent
	}
	own, leave, err := a.line.crowd.enter(source(r))
	if err != nil {
		return err
	}
	a.held = append(a.held, leave)
	var leaves [3]func()
	for i, p := range []Places{own, a.line.answers, a.line.works} {
		if leaves[i], err = a.take(p, crowdedFor); err != nil {
			return err
		}
	}
	a.worked = leaves[2]
	work := time.AfterFunc(computing, a.worked)
	a.silence = time.AfterFunc(listening, func() { leaves[0](); leaves[1]() })
	a.held = append(a.held, func() { work.Stop(); a.silence.Stop() })
	return nil
}

func (a *answer) take(p Places, patience time.Duration) (func(), error) {
	leave, err := p.take(a.request, patience)
	if err == nil {
		a.held = append(a.held, leave)
	}
	return leave, err
}

func (a *answer) leave() {
	for _, leave := range a.held {
		leave()
	}
}

// WriteHeader sees what is about to be sent, and says that the box is busy if there is no place for it.
func (a *answer) WriteHeader(status int) {
	if a.begun {
		return
	}
	a.begun = true
	a.worked()
	a.silence.Stop()
	a.line.month.count(headers)
	size, _ := strconv.ParseInt(a.Header().Get("Content-Length"), 10, 64) // what has none is text that was just made
	switch {
	case size <= large:
	case strings.HasPrefix(a.Header().Get("Content-Type"), "video/"):
		_, a.refused = a.take(a.line.films, inLineFor)
		a.film = time.Now().Add(-filmStart)
	default:
		_, a.refused = a.take(a.line.Files, inLineFor)
	}
	if a.refused != nil {
		a.refuse(a.refused)
		return
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write sends at the pace of visitors.
func (a *answer) Write(b []byte) (int, error) {
	if a.WriteHeader(http.StatusOK); a.refused != nil {
		return 0, a.refused
	}
	return a.paced.Write(b)
}

func (a *answer) turn(ctx context.Context, n int) error {
	if !a.film.IsZero() {
		if err := pause(ctx, time.Until(a.film)); err != nil {
			return err
		}
		a.film = time.Now().Add(max(time.Until(a.film), -filmStart) + time.Duration(n)*time.Second/filmRate)
	}
	return a.line.Take(ctx, n)
}

// refuse ends the connection, too: the door may bring the next one to another house.
func (a *answer) refuse(why error) {
	h := a.Header()
	for _, name := range []string{"Content-Range", "Content-Encoding", "Content-Disposition", "Accept-Ranges", "ETag", "Last-Modified"} {
		h.Del(name)
	}
	key := "line.busy"
	if errors.Is(why, ErrSpent) {
		key = "line.spent"
		h.Set("Connection", "close")
	}
	h.Set("Cache-Control", "no-store")
	h.Set("Retry-After", "60")
	http.Error(a.ResponseWriter, a.visit.Words.Say(key), http.StatusServiceUnavailable)
}

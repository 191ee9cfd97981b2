package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/raftnode/fsm/circlestate"
)

// Updates installs releases at this box; *update.Updater does.
type Updates interface {
	Running() layout.About
	OnTrial() (bool, error)
	FromURL(ctx context.Context, address string) (layout.About, error)
	Postpone(until time.Time) error
	Postponed() time.Time
	Door(allowed func(http.ResponseWriter, *http.Request) bool) http.Handler
}

var _ Updates = (*update.Updater)(nil)

// CodeUpdate is the code of errors about updates.
const CodeUpdate = "update"

// Update is what runs, and what the keeper decided about what comes.
type Update struct {
	Release   string    `json:"release"`
	Number    uint64    `json:"number"`
	Trial     bool      `json:"trial,omitempty"`    // it has yet to prove itself
	Pinned    bool      `json:"pinned,omitempty"`   // nothing is taken from friends
	Postponed time.Time `json:"postponed,omitzero"` // nothing is taken from friends until then
}

// UpdateOrder is what a keeper decides; what is nil or empty stays.
type UpdateOrder struct {
	From  string `json:"from,omitempty"`  // address of an update file to install now
	Pin   *bool  `json:"pin,omitempty"`   // take nothing from friends, or do
	Hours *int   `json:"hours,omitempty"` // take nothing from friends for so long; 0 ends that
}

// maxPostpone bounds a postponement, in hours.
const maxPostpone = 90 * 24

var noUpdates = &Error{CodeUpdate, "This box takes no updates: its program is of no signed release, or runs without --updates. Nothing was changed. Install the package or the program of a release on this machine, once."}

func (s *server) update(*http.Request) (any, error) {
	if s.Updates == nil {
		return nil, noUpdates
	}
	u := Update{Release: s.Updates.Running().Release, Number: s.Updates.Running().Number, Postponed: s.Updates.Postponed()}
	var err error
	if u.Trial, err = s.Updates.OnTrial(); err != nil {
		return nil, err
	}
	if s.Circle.Claimed() {
		wishes, err := s.Circle.BoxWishes()
		if err != nil {
			return nil, err
		}
		u.Pinned = wishes.Pinned
	}
	return u, nil
}

func (s *server) orderUpdate(r *http.Request) (any, error) {
	var o UpdateOrder
	if err := decode(r, &o); err != nil {
		return nil, err
	}
	if s.Updates == nil {
		return nil, noUpdates
	}
	if o.Hours != nil {
		if *o.Hours < 0 || *o.Hours > maxPostpone {
			return nil, &Error{CodeBadRequest, "Updates can be put off by 90 days at most. Nothing was changed. Choose a shorter time, or pin the box."}
		}
		if err := s.Updates.Postpone(time.Now().Add(time.Duration(*o.Hours) * time.Hour)); err != nil {
			return nil, err
		}
	}
	if o.Pin != nil {
		by, err := s.keeper()
		if err != nil {
			return nil, err
		}
		if err := s.Circle.Wish(r.Context(), by, func(w *circlestate.BoxSettings) { w.Pinned = *o.Pin }); err != nil {
			return nil, err
		}
	}
	if o.From != "" {
		if _, err := s.Updates.FromURL(r.Context(), o.From); err != nil {
			s.Logger.Warn("update refused", "err", err)
			return nil, &Error{CodeUpdate, update.Explain(nil, err)}
		}
	}
	return s.update(r)
}

// takeUpdate takes an update file from a program on this machine. It answers with a sentence,
// as the door for a keeper does.
func (s *server) takeUpdate(w http.ResponseWriter, r *http.Request) {
	if s.Updates == nil {
		http.Error(w, noUpdates.Sentence, http.StatusUnprocessableEntity)
		return
	}
	s.Updates.Door(func(http.ResponseWriter, *http.Request) bool { return true }).ServeHTTP(w, r)
}

// OnlyUpdates is the interface of a box that is too old for its circle: it says who it is, takes
// an update, and answers all else with why it does not.
func OnlyUpdates(all http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /v1/box", all)
	mux.Handle("/v1/update", all)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		in := i18n.English()
		new(server).answer(w, nil, &Error{"too-old", in.Say("old.waits.head") + ". " + in.Say("old.waits") + " Or give it one with redhen update."})
	})
	return mux
}

// Update asks what runs, and what is decided about updates.
func (c *Client) Update(ctx context.Context) (Update, error) {
	return got[Update](ctx, c, "GET", "/v1/update", nil)
}

// OrderUpdate installs from an address, pins or postpones.
func (c *Client) OrderUpdate(ctx context.Context, o UpdateOrder) (Update, error) {
	return got[Update](ctx, c, "POST", "/v1/update", o)
}

// SendUpdate installs an update file, and returns what the box says.
func (c *Client) SendUpdate(ctx context.Context, file io.Reader) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://redhen/v1/update", file)
	if err != nil {
		return "", fmt.Errorf("send update: %w", err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return "", c.noAnswer(ctx, err)
	}
	defer resp.Body.Close()
	said, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err == nil && resp.StatusCode != http.StatusOK {
		return "", &Error{CodeUpdate, strings.TrimSpace(string(said))}
	}
	return string(said), err
}

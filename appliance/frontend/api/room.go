package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Room is the room that this box gives to others than its keeper, in bytes.
type Room struct {
	// Given is zero where there is no bound. Others is what counts against it.
	Given  int64 `json:"given"`
	Others int64 `json:"others"`
	// Unconfirmed: it was exceeded before it was a bound, and is none yet.
	Unconfirmed bool         `json:"unconfirmed,omitempty"`
	Sentence    string       `json:"sentence"`
	People      []PersonRoom `json:"people"`
}

// PersonRoom is the room of one person: what they take and may in the circle, and what this box gives them. nil: no bound.
type PersonRoom struct {
	Login    string `json:"login"`
	Name     string `json:"name"`
	Takes    int64  `json:"takes"`
	May      *int64 `json:"may,omitempty"`
	Here     *int64 `json:"here,omitempty"`
	Sentence string `json:"sentence"`
}

// Giving sets room, and so confirms it.
type Giving struct {
	// For is a login name; empty: all but the keeper together.
	For string `json:"for,omitempty"`
	// Bytes is nil for no bound; for all together, so is zero.
	Bytes *int64 `json:"bytes,omitempty"`
}

func (s *server) room(r *http.Request) (any, error) {
	report, err := s.Status.Report(r.Context())
	if err != nil {
		return nil, err
	}
	wishes, err := s.Circle.BoxWishes()
	if err != nil {
		return nil, err
	}
	accounts, err := s.Circle.Accounts()
	w, box, names := i18n.English(), report.BoxOf(s.Box().ID), account.Called(accounts)
	room := Room{Given: box.Given, Others: box.Others, Unconfirmed: box.Unconfirmed, People: []PersonRoom{}}
	room.Sentence = orElse(report.GivenWords(w, box.ID), w.Say("room.given.all"))
	for _, a := range accounts {
		if p, known := report.Room.People[a.ID]; known {
			one := PersonRoom{Login: a.Name, Name: names[a.ID], Takes: p.Takes, May: p.May, Sentence: report.Room.Words(w, a.ID)}
			if here, bounded := wishes.Room[a.ID]; bounded {
				one.Here = &here
			}
			room.People = append(room.People, one)
		}
	}
	return room, err
}

func (s *server) giveRoom(r *http.Request) (any, error) {
	var g Giving
	if err := decode(r, &g); err != nil {
		return nil, err
	}
	by, err := s.keeper()
	if err != nil {
		return nil, err
	}
	bytes := int64(-1)
	if g.Bytes != nil {
		if bytes = *g.Bytes; bytes < 0 {
			return nil, &Error{CodeBadRequest, "Room cannot be less than none. Nothing was changed. Give 0 or more."}
		}
	}
	if g.For == "" {
		err = s.Circle.Wish(r.Context(), by, func(w *circlestate.BoxSettings) { w.Given, w.GivenHolds = max(0, bytes), true })
	} else {
		err = s.givePerson(r.Context(), by, g.For, bytes)
	}
	if err != nil {
		return nil, err
	}
	return s.room(r)
}

func (s *server) givePerson(ctx context.Context, by ident.AccountID, login string, bytes int64) error {
	who, err := s.Circle.Account(login)
	if err != nil {
		return err
	}
	report, err := s.Status.Report(ctx)
	if err != nil {
		return err
	}
	if waiting := report.Room.Waiting(i18n.English()); waiting != "" {
		return &Error{CodeBadRequest, "Nothing was changed. " + waiting}
	}
	if err = s.Circle.GivePerson(ctx, by, who.ID, bytes); errors.Is(err, circle.ErrOwnRoom) {
		return &Error{CodeBadRequest, "A keeper’s own files have no limit at their box. Nothing was changed. Name somebody else."}
	}
	return err
}

// Room returns the room that the box gives.
func (c *Client) Room(ctx context.Context) (r Room, err error) {
	err = c.ask(ctx, "GET", "/v1/room", nil, &r)
	return r, err
}

// GiveRoom changes it, and returns how it is then.
func (c *Client) GiveRoom(ctx context.Context, g Giving) (r Room, err error) {
	err = c.ask(ctx, "PUT", "/v1/room", g, &r)
	return r, err
}

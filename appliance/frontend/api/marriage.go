package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
)

// Marry is a keeper's word that the circle joins another one: that of Ticket, or the one that it has asked already.
type Marry struct {
	Ticket   string         `json:"ticket,omitempty"`
	Into     ident.CircleID `json:"into,omitempty"`
	Keeper   string         `json:"keeper,omitempty"`
	Password string         `json:"password,omitempty"`
}

// Marriage says how far this circle is on its way into another, and which circles ask to come.
type Marriage struct {
	Stage circlemerge.Stage `json:"stage,omitempty"`
	Into  ident.CircleID    `json:"into,omitempty"`
	// Told is a heading and sentences; Words are those that the inviter shows.
	Told    []string           `json:"told,omitempty"`
	Words   []Word             `json:"words,omitempty"`
	Brief   *circlemerge.Brief `json:"brief,omitempty"` // while keepers have to agree
	Suitors []Suitor           `json:"suitors,omitempty"`
}

// Suitor is a circle that asks to come.
type Suitor struct {
	Circle string      `json:"circle"`
	Box    ident.BoxID `json:"box"` // asks for it
	Told   []string    `json:"told"`
	Words  []Word      `json:"words"`
}

func (s *server) marriageRoutes(handle func(string, func(*http.Request) (any, error))) {
	if s.Marriage == nil {
		return
	}
	for pattern, answer := range map[string]func(*http.Request) (any, error){
		"GET /v1/marriage":                     s.marriage,
		"POST /v1/marriage/look":               s.lookAtMarriage,
		"POST /v1/marriage":                    s.marry,
		"DELETE /v1/marriage":                  s.callOff,
		"POST /v1/marriage/suitors/{circle}":   s.answerSuitor,
		"DELETE /v1/marriage/suitors/{circle}": s.answerSuitor,
	} {
		handle(pattern, func(r *http.Request) (any, error) {
			out, err := answer(r)
			if h, ok := errors.AsType[*circlemerge.Hitch](err); ok {
				err = &Error{h.Why, h.Say(i18n.English())}
			}
			return out, err
		})
	}
}

func (s *server) marriage(*http.Request) (any, error) {
	keeper, err := s.keeper()
	if err != nil {
		return nil, err
	}
	w, now := i18n.English(), s.Marriage.Standing()
	m := Marriage{Stage: now.Stage, Into: now.Engagement.Outlook.Circle}
	if head, lines := s.Marriage.Tell(w, now, keeper); head != "" {
		m.Told = append([]string{head}, lines...)
	}
	if now.Stage == circlemerge.Asking {
		m.Words = wordsOf(now.Words)
	}
	for _, suitor := range s.Marriage.Suitors() {
		head, lines := suitor.Say(w)
		m.Suitors = append(m.Suitors, Suitor{suitor.Circle, suitor.Box, append([]string{head}, lines...), wordsOf(suitor.Words)})
	}
	if len(now.Undecided) > 0 {
		brief, err := s.Marriage.Brief(w, now.Engagement.Outlook, keeper)
		m.Brief = &brief
		return m, err
	}
	return m, nil
}

func (s *server) lookAtMarriage(r *http.Request) (any, error) {
	var m Marry
	keeper, err := s.keeper()
	if err = errors.Join(err, decode(r, &m)); err != nil {
		return nil, err
	}
	outlook, err := s.Marriage.Look(r.Context(), m.Ticket)
	if err != nil {
		return nil, err
	}
	return s.Marriage.Brief(i18n.English(), outlook, keeper)
}

func (s *server) marry(r *http.Request) (any, error) {
	var m Marry
	if err := decode(r, &m); err != nil {
		return nil, err
	}
	if m.Ticket == "" {
		return nil, s.Marriage.Agree(r.Context(), m.Into, m.Keeper, m.Password)
	}
	return nil, s.Marriage.Propose(r.Context(), m.Ticket, m.Keeper, m.Password)
}

func (s *server) callOff(r *http.Request) (any, error) {
	keeper, err := s.keeper()
	if err != nil {
		return nil, err
	}
	return nil, s.Marriage.CallOff(r.Context(), keeper)
}

// answerSuitor answers the one circle of a name, or that for which the box of an ID asks.
func (s *server) answerSuitor(r *http.Request) (any, error) {
	name := r.PathValue("circle")
	meant := slices.DeleteFunc(s.Marriage.Suitors(), func(c circlemerge.Suitor) bool { return c.Circle != name && string(c.Box) != name })
	switch {
	case len(meant) == 0:
		return nil, &Error{"not-waiting", "No such circle is waiting to be let in. Nothing was changed. Look who waits with redhen merge."}
	case len(meant) > 1:
		return nil, &Error{"not-waiting", "Two circles of that name are waiting. Nothing was changed. Name the one whose words are right by its ID."}
	}
	err := s.Marriage.Answer(meant[0].Box, r.Method == http.MethodPost)
	if errors.Is(err, pair.ErrNotPending) {
		return nil, &Error{"not-waiting", "That circle waits no more. Nothing was changed. Look who waits with redhen merge."}
	}
	return nil, err
}

// Marriage asks how far the circle is on its way into another, and which circles ask to come.
func (c *Client) Marriage(ctx context.Context) (Marriage, error) {
	return got[Marriage](ctx, c, "GET", "/v1/marriage", nil)
}

// LookAtMarriage asks what would happen if the circle joined that of a ticket. Nothing is changed.
func (c *Client) LookAtMarriage(ctx context.Context, ticket string) (circlemerge.Brief, error) {
	return got[circlemerge.Brief](ctx, c, "POST", "/v1/marriage/look", Marry{Ticket: ticket})
}

// Marry gives a keeper's word.
func (c *Client) Marry(ctx context.Context, m Marry) error {
	return c.ask(ctx, "POST", "/v1/marriage", m, nil)
}

// CallOff says no in the name of this box's keeper.
func (c *Client) CallOff(ctx context.Context) error {
	return c.ask(ctx, "DELETE", "/v1/marriage", nil, nil)
}

// AnswerSuitor lets a circle come, or does not; it is named by its name, or by the ID of the box that asks.
func (c *Client) AnswerSuitor(ctx context.Context, circle string, yes bool) error {
	method := http.MethodDelete
	if yes {
		method = http.MethodPost
	}
	return c.ask(ctx, method, "/v1/marriage/suitors/"+url.PathEscape(circle), nil, nil)
}

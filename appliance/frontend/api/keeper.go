package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle/handover"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Signing is somebody's word about who keeps a box. Each request reads the fields that it needs.
type Signing struct {
	By       string `json:"by"` // login name
	Password string `json:"password"`
	Box      string `json:"box,omitempty"`
	To       string `json:"to,omitempty"`     // login name of the new keeper
	Matter   string `json:"matter,omitempty"` // see torch.Matter
}

// KeeperCode shows that somebody is at the box; empty: its keeper needs none.
type KeeperCode struct {
	Code string `json:"code"`
}

// keeperRoutes are for the local socket alone: whoever opens that is at the box.
func (s *server) keeperRoutes(handle func(string, func(*http.Request) (any, error))) {
	if s.Torch == nil {
		return
	}
	handle("GET /v1/keepers", func(*http.Request) (any, error) { return s.Torch.Look() })
	handle("GET /v1/keepers/code", func(*http.Request) (any, error) { return KeeperCode{s.Torch.Code()}, nil })
	handle("POST /v1/keepers/hand", s.signing(s.handOn))
	handle("POST /v1/keepers/inherit", s.signing(s.inherit))
	handle("POST /v1/keepers/regain", s.signing(func(ctx context.Context, by ident.AccountID, in Signing) (int, error) {
		return s.Torch.Regain(ctx, by, in.Password, true)
	}))
	handle("POST /v1/keepers/sign", s.signing(func(ctx context.Context, by ident.AccountID, in Signing) (int, error) {
		return s.Torch.Sign(ctx, by, in.Matter, in.Password)
	}))
	handle("POST /v1/keepers/end", s.signing(s.endMatter))
}

// signing reads who signs, and answers with how many more must, where that is known.
func (s *server) signing(do func(context.Context, ident.AccountID, Signing) (more int, err error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var in Signing
		if err := decode(r, &in); err != nil {
			return nil, err
		}
		by, err := s.Circle.Account(in.By)
		if err != nil {
			return nil, err
		}
		more, err := do(r.Context(), by.ID, in)
		if no, ok := errors.AsType[*handover.Refusal](err); ok {
			err = &Error{no.Code(), no.Say(i18n.English())}
		}
		return Agreed{more}, err
	}
}

func (s *server) handOn(ctx context.Context, by ident.AccountID, in Signing) (int, error) {
	box, err := s.Circle.Box(in.Box)
	if err != nil {
		return 0, err
	}
	to, err := s.Circle.Account(in.To)
	if err != nil {
		return 0, err
	}
	return s.Torch.Offer(ctx, by, box.ID, to.ID, in.Password)
}

func (s *server) inherit(ctx context.Context, by ident.AccountID, in Signing) (int, error) {
	box, err := s.Circle.Box(in.Box)
	if err != nil {
		return 0, err
	}
	return s.Torch.Claim(ctx, by, box.ID, in.Password)
}

// endMatter wants the password, since the diary says who it was.
func (s *server) endMatter(ctx context.Context, by ident.AccountID, in Signing) (int, error) {
	state, err := s.Torch.Look()
	if err != nil {
		return 0, err
	}
	if _, ok := state.Matter(in.Matter); !ok {
		return 0, &Error{"over", i18n.English().Say("torch.no.over")}
	}
	if _, err := s.Circle.KeeperKey(ctx, in.By, in.Password); err != nil && !errors.Is(err, account.ErrNotKeeper) {
		return 0, err
	}
	return 0, s.Torch.End(ctx, by, in.Matter)
}

// Keepers asks who keeps what, and which changes wait.
func (c *Client) Keepers(ctx context.Context) (handover.State, error) {
	return got[handover.State](ctx, c, "GET", "/v1/keepers", nil)
}

// KeeperCode asks for the code that the screen of the box would show.
func (c *Client) KeeperCode(ctx context.Context) (KeeperCode, error) {
	return got[KeeperCode](ctx, c, "GET", "/v1/keepers/code", nil)
}

// SignKeeper does one of "hand", "inherit", "regain", "sign" and "end".
func (c *Client) SignKeeper(ctx context.Context, what string, s Signing) (Agreed, error) {
	return got[Agreed](ctx, c, "POST", "/v1/keepers/"+what, s)
}

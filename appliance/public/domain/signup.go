package domain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// Picture shows letters that a person reads before desec.io gives them an account.
type Picture struct {
	ID  string `json:"id"`
	PNG []byte `json:"challenge"`
}

// account is one at desec.io, for which nobody has to see a token: the box registers it
// and makes the token itself (https://desec.readthedocs.io/en/latest/auth/account.html).
type account struct{ api string }

func (a account) as(token string) *desecProvider { return &desecProvider{token: token, api: a.api} }

// picture asks for letters to read; they are good once, for a day.
func (a account) picture(ctx context.Context) (p Picture, err error) {
	code, err := a.as("").ask(ctx, "POST", "/captcha/", nil, &p)
	if err == nil && (code >= 300 || p.ID == "" || len(p.PNG) == 0) {
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	return p, err
}

type registration struct {
	Email    string `json:"email"`
	Password string `json:"password"`
	Captcha  solved `json:"captcha"`
	Domain   string `json:"domain"`
	News     bool   `json:"outreach_preference"`
}

type solved struct {
	ID       string `json:"id"`
	Solution string `json:"solution"`
}

// register asks for an account with a name. It begins when its person opens the link in a
// mail; who has an account already gets no mail, and desec.io does not tell. Its errors are
// a *SettingError for what can be corrected.
func (a account) register(ctx context.Context, r registration) error {
	code, body, err := a.as("").send(ctx, "POST", "/auth/", r)
	if err != nil || code < 300 {
		return err
	}
	var refused map[string]json.RawMessage // by field
	if code != http.StatusBadRequest || json.Unmarshal(body, &refused) != nil {
		return fmt.Errorf("domain: desec.io answered %d", code)
	}
	for _, row := range []struct{ field, code string }{{"captcha", "letters"}, {"email", "email"}, {"domain", "taken"}} {
		if _, is := refused[row.field]; is {
			return wrong(row.code, "provider", "desec.io", "name", r.Domain)
		}
	}
	return fmt.Errorf("domain: desec.io refused: %s", body)
}

// token logs in and makes a token that writes where names lead. Its errors wrap ErrToken
// while the account has not begun, or the password is wrong; errTwoSteps when the account
// asks for more than a password.
func (a account) token(ctx context.Context, email, password string) (string, error) {
	var login, made struct {
		Token string `json:"token"`
	}
	code, err := a.as("").ask(ctx, "POST", "/auth/login/", map[string]string{"email": email, "password": password}, &login)
	if err == nil && login.Token == "" {
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	if err != nil {
		return "", err
	}
	me := a.as(login.Token)
	defer me.ask(context.WithoutCancel(ctx), "POST", "/auth/logout/", nil, nil) // it ends after an hour anyway
	code, err = me.ask(ctx, "POST", "/auth/tokens/", map[string]any{"name": "redhen", "perm_create_domain": true}, &made)
	switch {
	case errors.Is(err, ErrToken):
		return "", errTwoSteps
	case err == nil && made.Token == "":
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	return made.Token, err
}

var errTwoSteps = errors.New("domain: the account asks for a second proof")

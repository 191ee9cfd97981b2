package domain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// Captcha shows letters that a person reads before desec.io gives them an account.
type Captcha struct {
	ID  string `json:"id"`
	PNG []byte `json:"challenge"`
}

// desecAccountClient is one at desec.io, for which nobody has to see a token: the box registers it
// and makes the token itself (https://desec.readthedocs.io/en/latest/auth/account.html).
type desecAccountClient struct{ baseURL string }

func (a desecAccountClient) withToken(token string) *desecProvider {
	return &desecProvider{token: token, baseURL: a.baseURL}
}

// fetchCaptcha asks for letters to read; they are good once, for a day.
func (a desecAccountClient) fetchCaptcha(ctx context.Context) (p Captcha, err error) {
	code, err := a.withToken("").doJSON(ctx, "POST", "/captcha/", nil, &p)
	if err == nil && (code >= 300 || p.ID == "" || len(p.PNG) == 0) {
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	return p, err
}

type registrationRequest struct {
	Email           string          `json:"email"`
	Password        string          `json:"password"`
	Captcha         captchaSolution `json:"captcha"`
	Domain          string          `json:"domain"`
	WantsNewsletter bool            `json:"outreach_preference"`
}

type captchaSolution struct {
	ID       string `json:"id"`
	Solution string `json:"solution"`
}

// register asks for an account with a name. It begins when its person opens the link in a
// mail; who has an account already gets no mail, and desec.io does not tell. Its errors are
// a *SettingError for what can be corrected.
func (a desecAccountClient) register(ctx context.Context, r registrationRequest) error {
	code, body, err := a.withToken("").doRequest(ctx, "POST", "/auth/", r)
	if err != nil || code < 300 {
		return err
	}
	var fieldErrors map[string]json.RawMessage // by field
	if code != http.StatusBadRequest || json.Unmarshal(body, &fieldErrors) != nil {
		return fmt.Errorf("domain: desec.io answered %d", code)
	}
	for _, row := range []struct{ field, code string }{{"captcha", "letters"}, {"email", "email"}, {"domain", "taken"}} {
		if _, is := fieldErrors[row.field]; is {
			return newSettingError(row.code, "provider", "desec.io", "name", r.Domain)
		}
	}
	return fmt.Errorf("domain: desec.io refused: %s", body)
}

// createToken logs in and makes a token that writes where names lead. Its errors wrap ErrTokenRejected
// while the account has not begun, or the password is wrong; errTwoFactorRequired when the account
// asks for more than a password.
func (a desecAccountClient) createToken(ctx context.Context, email, password string) (string, error) {
	var login, created struct {
		Token string `json:"token"`
	}
	code, err := a.withToken("").doJSON(ctx, "POST", "/auth/login/", map[string]string{"email": email, "password": password}, &login)
	if err == nil && login.Token == "" {
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	if err != nil {
		return "", err
	}
	session := a.withToken(login.Token)
	defer session.doJSON(context.WithoutCancel(ctx), "POST", "/auth/logout/", nil, nil) // it ends after an hour anyway
	code, err = session.doJSON(ctx, "POST", "/auth/tokens/", map[string]any{"name": "redhen", "perm_create_domain": true}, &created)
	switch {
	case errors.Is(err, ErrTokenRejected):
		return "", errTwoFactorRequired
	case err == nil && created.Token == "":
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	return created.Token, err
}

var errTwoFactorRequired = errors.New("domain: the account asks for a second proof")

package filesui

import (
	"net/url"
	"slices"

	"redhen/appliance/account/cookie"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// erasePrompt is the template data of the part of a form that asks for the password or a passkey.
type erasePrompt struct {
	IsOptional  bool   // the form can also be sent without them
	HintKey     string // message that says what happens then
	PasskeyURL  string // empty if the user cannot use a passkey here
	IsConfirmed bool   // the user has just used a passkey
}

// newErasePrompt returns the prompt for the current page. optionalHintKey is the message that says
// what happens without the password, or "" if the password is required.
func (r *pageRequest) newErasePrompt(optionalHintKey string) erasePrompt {
	user := r.UserSession.Account
	prompt := erasePrompt{IsOptional: optionalHintKey != "", HintKey: optionalHintKey}
	if !prompt.IsOptional {
		prompt.HintKey = "erase.hint"
	}
	code := r.confirmationCode()
	prompt.IsConfirmed = code != "" && r.cfg.Authenticator.IsConfirmation(code, user)
	accounts, _ := r.cfg.AccountLister.Accounts() // on error, only the password is offered
	if r.R.TLS != nil && slices.ContainsFunc(accounts, func(a circlestate.Account) bool { return a.ID == user && len(a.Passkeys) > 0 }) {
		prompt.PasskeyURL = "/passkey?confirm&to=" + url.QueryEscape(r.R.URL.RequestURI())
	}
	return prompt
}

func (r *pageRequest) confirmationCode() string {
	if c, err := r.R.Cookie(cookie.ConfirmationName); err == nil {
		return c.Value
	}
	return ""
}

// chooseEraseMode checks the answer to an [erasePrompt]. If the answer is wrong, or is missing but
// required, it adds an error to f, and the caller must show the form again and delete nothing.
func (r *pageRequest) chooseEraseMode(f *page.Form, isOptional bool) (trash.Mode, error) {
	switch password := f.Get("password"); {
	case f.Get("passkey") != "":
		if r.cfg.Authenticator.UseConfirmation(r.confirmationCode(), r.UserSession.Account) {
			return trash.EraseNow, nil
		}
		f.AddError("password", "passkey.misfit")
	case password != "":
		err := r.UserSession.ConfirmPassword(r.R.Context(), r.cfg.Authenticator.Login, password)
		if err == nil {
			return trash.EraseNow, nil
		}
		if !f.SetError(err, "password") {
			return trash.KeepProtected, err
		}
	case !isOptional:
		f.AddError("password", "required.password")
	}
	return trash.KeepProtected, nil
}

package page

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"

	"redhen/appliance/account/cookie"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

var errStalePasskey = &i18n.Error{Key: "passkey.misfit", StableCode: api.CodeForbidden, Status: http.StatusForbidden, Field: "password"}

// Confirm checks the password or passkey with which the user answered the template "confirm". After
// it has succeeded, the operations of this request count as confirmed. A refusal refers to the form
// field "password".
func (request *Request) Confirm() (err error) {
	switch password := request.R.PostFormValue("password"); {
	case request.isConfirmed:
	case request.R.PostFormValue("passkey") != "":
		c, _ := request.R.Cookie(cookie.ConfirmationName)
		if c == nil || request.UseConfirmation == nil || !request.UseConfirmation(c.Value, request.UserSession.Account) {
			err = errStalePasskey
		}
	case password == "":
		err = api.ErrUnconfirmed
	default:
		err = request.outsideCommitTimeout(func(ctx context.Context) error {
			return request.UserSession.ConfirmPassword(ctx, request.Login, password)
		})
	}
	request.isConfirmed, request.confirmErr = err == nil, err
	return err
}

// IsUnconfirmed reports whether err is the refusal of [Request.Confirm].
func (request *Request) IsUnconfirmed(err error) bool {
	return err != nil && errors.Is(err, request.confirmErr)
}

// canUsePasskey reports whether the user can confirm with a passkey, which needs TLS.
func (request *Request) canUsePasskey() bool {
	return request.R.TLS != nil && request.HasPasskey != nil && request.HasPasskey(request.UserSession.Account)
}

// Confirmation describes the page that [Request.RenderConfirmation] renders.
type Confirmation struct {
	Title, Text, Button, CancelURL string
	IsDownload                     bool // the response is a file, so the browser stays on the page
}

// RenderConfirmation renders a page that asks for the password or a passkey, and then submits the
// values of f again. It serves a button that has no room for these fields. Call it after
// [Request.Confirm] has refused the request.
func (request *Request) RenderConfirmation(f *Form, c Confirmation) error {
	err := cmp.Or[error](request.confirmErr, api.ErrUnconfirmed)
	if _, wasAsked := f.Values["password"]; (wasAsked || err != api.ErrUnconfirmed) && !f.SetError(err, "password") {
		return err
	}
	values := maps.Clone(f.Values)
	maps.DeleteFunc(values, func(name, value string) bool { return name == "passkey" || f.DisplayValue(name) == "" })
	return request.Render("confirmation", Page{Title: c.Title, ActiveTab: "more", Form: f, Body: struct {
		Confirmation
		Action string
		Values map[string]string
	}{c, request.R.URL.Path, values}})
}

// ConfirmAdmission is [Request.RenderConfirmation] for a form that admits the named box.
func (request *Request) ConfirmAdmission(f *Form, box, cancelURL string) error {
	return request.RenderConfirmation(f, Confirmation{
		Title: request.Translate("admit.title", "box", box), Text: request.Translate("admit.text"), Button: request.Translate("admit.button"), CancelURL: cancelURL,
	})
}

// ConfirmPasskeyRemoval is [Request.RenderConfirmation] for a form that removes passkeys of a user whose
// password works only at home.
func (request *Request) ConfirmPasskeyRemoval(f *Form, cancelURL string) error {
	return request.RenderConfirmation(f, Confirmation{
		Title:     request.Translate("me.passkeys"),
		Text:      request.Translate("passkey.remove.confirm"),
		Button:    request.Translate("passkey.remove"),
		CancelURL: cancelURL,
	})
}

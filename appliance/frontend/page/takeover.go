package page

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
)

// takeoverAdvice returns a sentence that names who can end the wait for a majority, and where. It is
// empty if the user can take over, if nobody can, and for a visitor who is not logged in.
func (request *Request) takeoverAdvice() string {
	if request.UserSession.Account == "" || request.TakeoverSigners == nil || request.UserNames == nil {
		return ""
	}
	signers := request.TakeoverSigners()
	if len(signers) == 0 || slices.Contains(signers, request.UserSession.Account) {
		return ""
	}
	userNames := request.UserNames()
	var names []string
	for _, id := range signers {
		names = append(names, userNames[id])
	}
	return request.Translate("takeover-advice", "keepers", request.joinAlternatives(names), "house", request.LocalBoxNames().House)
}

// WithTakeoverAdvice adds to a message which keeper the user should ask. The message must end with
// what a keeper can do if a house is permanently lost.
func (request *Request) WithTakeoverAdvice(text string) string {
	if advice := request.takeoverAdvice(); advice != "" {
		return text + " " + advice
	}
	return text
}

// explainError is like [FormErrorMessage]. If too few houses are online, the text says so even for a
// timeout, and names the keeper who can end the wait.
func (request *Request) explainError(err error) (field, text string, ok bool) {
	err = ExplainTimeout(err, request.IsPartitioned)
	field, text, ok = FormErrorMessage(request.Translator.WithLinks(), err)
	if e := usererror.From(err); e != nil && (e.Key == "error.apart" || e.Key == "refusal.needs-house") {
		text = request.WithTakeoverAdvice(text)
	}
	return field, text, ok
}

// ExplainErrorTo returns the message that the pages would show to a user for err, as plain text for a
// handler that has no [Request]. user is empty if nobody is logged in. ok is as for
// [FormErrorMessage].
func (r *Renderer) ExplainErrorTo(user ident.AccountID, tr *i18n.Translator, err error) (text string, ok bool) {
	request := &Request{Renderer: r, Translator: tr}
	request.UserSession.Account = user
	_, text, ok = request.explainError(err)
	return tr.WithoutLinks(text), ok
}

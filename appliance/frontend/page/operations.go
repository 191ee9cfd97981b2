package page

import "redhen/appliance/frontend/api"

// Do runs an operation for the logged-in user. If the operation needs the password, Do checks the
// form field "password" first.
func Do[In, Out any](q *Request, op api.Op[In, Out], in In) (out Out, err error) {
	by, err := q.caller(op.NeedsPassword)
	if err != nil {
		return out, err
	}
	return op.Do(q.R.Context(), q.Operations, by, in)
}

// Run is like [Do], but discards the response.
func Run[In, Out any](q *Request, op api.Op[In, Out], in In) error {
	_, err := Do(q, op, in)
	return err
}

// Get is like [Do] with an empty request.
func Get[In, Out any](q *Request, op api.Op[In, Out]) (Out, error) { return Do(q, op, *new(In)) }

func (request *Request) caller(needsPassword bool) (by api.Caller, err error) {
	by = api.Caller{Account: request.UserSession.Account, Credential: api.BySession, Translator: request.Translator}
	if password := request.R.PostForm.Get("password"); needsPassword && password != "" {
		err = request.UserSession.ConfirmPassword(request.R.Context(), request.Login, password)
		by.IsConfirmed = err == nil
	}
	return by, err
}

package page

import "redhen/appliance/frontend/api"

// Do runs an operation for the logged-in user. If the operation needs the password, Do calls
// [Request.Confirm] first.
func Do[In, Out any](q *Request, op api.Op[In, Out], in In) (out Out, err error) {
	if op.NeedsPassword {
		if err := q.Confirm(); err != nil {
			return out, err
		}
	}
	return op.Do(q.R.Context(), q.Operations, q.Caller(), in)
}

// Run is like [Do], but discards the response.
func Run[In, Out any](q *Request, op api.Op[In, Out], in In) error {
	_, err := Do(q, op, in)
	return err
}

// Get is like [Do] with an empty request.
func Get[In, Out any](q *Request, op api.Op[In, Out]) (Out, error) { return Do(q, op, *new(In)) }

// Caller returns the logged-in user as the caller of an operation that outlasts the request.
func (request *Request) Caller() api.Caller {
	return api.Caller{Account: request.UserSession.Account, Credential: api.BySession, IsConfirmed: request.isConfirmed, Translator: request.Translator}
}

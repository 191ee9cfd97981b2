package space

// CodedError is an error that specifies its own user-facing message.
type CodedError struct {
	// Cause is the error of this package that the CodedError matches. It determines the HTTP
	// status.
	Cause error
	// Code selects three translated messages, whose keys are "trouble.CODE.what",
	// "trouble.CODE.lost" and "trouble.CODE.do". They say what happened, what was lost and what to
	// do. MessageArgs holds the name and value pairs for the placeholders in the first message.
	Code        string
	MessageArgs []any
}

// Error returns the code and the text of the underlying error.
func (r *CodedError) Error() string { return r.Code + ": " + r.Cause.Error() }

// Unwrap returns r.Cause.
func (r *CodedError) Unwrap() error { return r.Cause }

package space

// CodedError is an error that specifies its own user-facing message.
type CodedError struct {
	// Cause is the error of this package that the CodedError matches. It determines the HTTP
	// status.
	Cause error
	// Code selects three translated messages, whose keys are "problem.CODE.what",
	// "problem.CODE.lost" and "problem.CODE.do". They say what happened, what was lost and what to
	// do. MessageArgs holds the name and value pairs for the placeholders in the first message.
	Code        string
	MessageArgs []any
}

// Error returns the code and the text of the underlying error.
func (e *CodedError) Error() string { return e.Code + ": " + e.Cause.Error() }

// Unwrap returns e.Cause.
func (e *CodedError) Unwrap() error { return e.Cause }

package space

// CodedError is an error that brings its own words.
type CodedError struct {
	// Cause is the error of this package that it counts as. It gives the status.
	Cause error
	// Code names the texts "trouble.CODE.what", ".lost" and ".do". Pairs fill the first.
	Code        string
	MessageArgs []any
}

// Error tells the code.
func (r *CodedError) Error() string { return r.Code + ": " + r.Cause.Error() }

// Unwrap returns what it counts as.
func (r *CodedError) Unwrap() error { return r.Cause }

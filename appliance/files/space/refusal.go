package space

// Refusal is an error that brings its own words.
type Refusal struct {
	// Is is the error of this package that it counts as. It gives the status.
	Is error
	// Code names the texts "trouble.CODE.what", ".lost" and ".do". Pairs fill the first.
	Code  string
	Pairs []any
}

// Error tells the code.
func (r *Refusal) Error() string { return r.Code + ": " + r.Is.Error() }

// Unwrap returns what it counts as.
func (r *Refusal) Unwrap() error { return r.Is }

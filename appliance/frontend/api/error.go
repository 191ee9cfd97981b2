package api

// Error is an error with a message for the user. Error codes are stable and never change.
type Error struct {
	Code string `json:"code"`
	// Message says what happened, whether anything is lost, and the one thing that the user should
	// do.
	Message string `json:"sentence"`
	// Status is the HTTP status. A box sends zero as 400.
	Status int `json:"-"`
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// The error codes of this package. The API also returns the codes of package circle.
const (
	CodeBadRequest    = "bad-request"
	CodeBoxNotRunning = "no-running-box"
	CodeFileError     = "files"
	CodeInterrupted   = "broken-off"
	CodeAtMachine     = "at-machine" // the operation is not available over the network
	CodeForbidden     = "forbidden"  // the caller may not do this
	CodeInternal      = "inside"
)

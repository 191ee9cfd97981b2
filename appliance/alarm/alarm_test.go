package alarm

import (
	"context"
	"errors"
	"testing"

	"redhen/appliance/mail"
)

func TestTrialsAreFew(t *testing.T) {
	a := New(Config{})
	for range maxTrials {
		if !a.mayTry("a") {
			t.Fatal("refused too soon")
		}
	}
	if err := a.try(context.Background(), "a", mail.Server{}, ""); !errors.Is(err, ErrOften) || !a.mayTry("b") {
		t.Errorf("one more: %v", err)
	}
}

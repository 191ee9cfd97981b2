package kv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestTrimGivesRoomBackAndKeepsTheRest(t *testing.T) {
	s := newStore(t)
	var large, small []string
	for i := range 200 {
		large = append(large, fmt.Sprint(i, "=")+strings.Repeat("x", 16_000))
		if i%10 > 0 {
			small = append(small, fmt.Sprint(i, "=")+"y")
		}
	}
	apply(t, s, 1, large...)
	flush(t, s)
	apply(t, s, 2, small...)
	want := content(t, s)
	ended, end := context.WithCancel(t.Context())
	end()
	if err := s.View(func(Reader) error { _, _, err := s.holdStill(ended); return err }); !errors.Is(err, context.Canceled) {
		t.Fatalf("beside a reader, who may see older pages: %v", err)
	}
	var st syscall.Stat_t
	if err := errors.Join(s.Trim(t.Context()), syscall.Stat(s.path, &st)); err != nil || st.Blocks*512 > 1_000_000 {
		t.Fatalf("%d bytes on the disk for 320,000 of 3,200,000: %v", st.Blocks*512, err)
	}
	apply(t, s, 3, large[:1]...) // into a hole
	flush(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if content(t, openStore(t, s.path)) != want {
		t.Error("the content has changed")
	}
}

package kv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestTrim_FreesDiskSpaceAndKeepsData(t *testing.T) {
	s := newTestStore(t)
	var large, small []string
	for i := range 200 {
		large = append(large, fmt.Sprint(i, "=")+strings.Repeat("x", 16_000))
		if i%10 > 0 {
			small = append(small, fmt.Sprint(i, "=")+"y")
		}
	}
	mustApply(t, s, 1, large...)
	mustFlush(t, s)
	mustApply(t, s, 2, small...)
	want := dumpRecords(t, s)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.View(func(Reader) error { _, _, err := s.blockWriters(canceled); return err }); !errors.Is(err, context.Canceled) {
		t.Fatalf("beside a reader, who may see older pages: %v", err)
	}
	var st syscall.Stat_t
	if err := errors.Join(s.ReleaseUnusedPages(t.Context()), syscall.Stat(s.path, &st)); err != nil || st.Blocks*512 > 1_000_000 {
		t.Fatalf("%d bytes on the disk for 320,000 of 3,200,000: %v", st.Blocks*512, err)
	}
	mustApply(t, s, 3, large[:1]...) // writes into a punched hole
	mustFlush(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if dumpRecords(t, mustOpenStore(t, s.path)) != want {
		t.Error("the content has changed")
	}
}

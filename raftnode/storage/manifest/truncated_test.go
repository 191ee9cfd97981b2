package manifest_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

func TestBuild_FailsOnATruncatedReader(t *testing.T) {
	for _, size := range []int{0, 10, chunk.MaxSize + 10} {
		r := io.MultiReader(strings.NewReader(strings.Repeat("x", size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		_, err := manifest.Build(t.Context(), r, func(_ context.Context, b []byte) (chunk.Hash, error) { return chunk.Sum(b), nil })
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("after %d bytes: %v", size, err)
		}
	}
}

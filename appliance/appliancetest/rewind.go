package appliancetest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

// RewindFiles is a space that a test damages and rewinds.
type RewindFiles struct {
	T *testing.T
	*space.FS
}

// PutText writes a file into an existing folder.
func (f RewindFiles) PutText(path, text string) (space.WriteResult, error) {
	return f.Put(f.T.Context(), path, strings.NewReader(text), space.PutOptions{})
}

// MustPut writes a file, and creates its folder if needed.
func (f RewindFiles) MustPut(path, text string) {
	f.T.Helper()
	dir, _ := space.Split(path)
	_, errDir := f.EnsureFolder(f.T.Context(), dir)
	_, err := f.PutText(path, text)
	testkit.Must(f.T, errors.Join(errDir, err))
}

// Sizes returns the size of each file, by which these tests distinguish contents.
func (f RewindFiles) Sizes() map[string]int64 {
	all := map[string]int64{}
	for info, err := range f.Find(f.T.Context(), "/", catalog.FileQuery{}) {
		testkit.Must(f.T, err)
		all[info.Path] = info.Size
	}
	return all
}

// WantSizes stops the test unless Sizes returns want.
func (f RewindFiles) WantSizes(what string, want map[string]int64) {
	f.T.Helper()
	if d := cmp.Diff(want, f.Sizes()); d != "" {
		f.T.Fatalf("%s (-want +got):\n%s", what, d)
	}
}

// ForEachDoc calls write for one more document than a burst may change without a notice.
func (f RewindFiles) ForEachDoc(write func(i int, path string) (space.WriteResult, error)) {
	f.T.Helper()
	numbers := make([]int, rewind.NoticeThreshold+1)
	for i := range numbers {
		numbers[i] = i
	}
	_, errs := space.WriteConcurrently(numbers, func(i int) (space.WriteResult, error) { return write(i, fmt.Sprintf("/doc%d.txt", i)) })
	testkit.Must(f.T, errors.Join(errs...))
	time.Sleep(5 * time.Second)
}

// Scramble overwrites, renames or deletes a document.
func (f RewindFiles) Scramble(i int, path string) (space.WriteResult, error) {
	switch i % 3 {
	case 0:
		return f.PutText(path, "scrambled!")
	case 1:
		return f.Move(f.T.Context(), path, path+".locked", space.MoveOptions{})
	}
	return f.Remove(f.T.Context(), path, space.WriteOptions{})
}

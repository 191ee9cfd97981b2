package timeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// randomLibrary is a photo library whose few names, contents and times relate its files in every way.
type randomLibrary struct {
	spacetest.RandomChanges
	fs       *space.FS
	metadata *thumbstore.Store
	unread   []thumbstore.Key
}

func newRandomLibrary(t *testing.T, seed uint64) *randomLibrary {
	l := &randomLibrary{metadata: thumbstore.Open(thumbstore.Config{})}
	l.RandomChanges = spacetest.RandomChanges{
		T:       t,
		Store:   spacetest.New(t),
		Rand:    rand.New(rand.NewPCG(seed, 0)),
		Folders: []string{"/DCIM", "/DCIM", "/DCIM", "/DCIM/Trip", "/Screenshots", "/"},
		Names:   []string{".nomedia", "note.txt", "DJI_0003.MP4"},
		Props: []spacetest.Prop{
			{Name: FavouriteProp, Value: "\n1"},
			{Name: photometa.VisibilityProp, Value: "hidden"},
			{Name: photometa.VisibilityProp, Value: "archived"},
			{Name: photometa.CaptionProp, Value: "a screenshot"},
			{Name: photometa.TakenAtProp, Value: string(photometa.FormatTakenAt(time.Unix(1.5e9, 0).UTC()))},
			{Name: audience.NotInPhotosProp, Value: "1"},
			{Name: space.AddedByProp, Value: "ben"},
		},
		OnPut: func(info space.Info) { l.unread = append(l.unread, thumbstore.KeyForVersion(info.VersionID)) },
	}
	for n := range 2 + int(seed%4) {
		for form := range strings.FieldsSeq(`IMG_#.JPG IMG_#.JPG IMG_#.MOV IMG_#.DNG IMG_#.PNG IMG_#.xmp IMG_#.JPG.xmp IMG_E#.JPG
			IMG_#-edited.JPG IMG_#(1).JPG IMG_#(1).MP4 IMG_#_HEVC.MOV IMG_#-1.MOV IMG_E#_HEVC.MOV`) {
			l.Names = append(l.Names, strings.Replace(form, "#", fmt.Sprintf("%04d", n+1), 1))
		}
	}
	l.fs = space.New(space.Config{Store: l.Store, Account: "ada"})
	return l
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

var (
	berlin = thumbstore.NewPosition(photometa.Location{Latitude: 52.5, Longitude: 13.4})
	tokyo  = thumbstore.NewPosition(photometa.Location{Latitude: 35.7, Longitude: 139.7})
)

// readMetadata gives most unread files their metadata, and now and then changes that of another file.
func (l *randomLibrary) readMetadata(tree *Tree) {
	r := l.Rand
	if keys := slices.Collect(tree.Files()); len(keys) > 0 && r.IntN(8) == 0 {
		l.unread = append(l.unread, oneOf(r, keys...).Key)
	}
	for ; len(l.unread) > 0 && r.IntN(4) > 0; l.unread = l.unread[1:] {
		l.metadata.Put(l.unread[0], thumbstore.Entry{
			ContentHash:    r.Uint64N(60),
			TakenUnix:      1.5e9 + oneOf[int64](r, 0, 0, 0, 0, 1, 20, 29, 45, 200)*daySeconds + oneOf[int64](r, 0, 0, 2, 7200),
			DateSource:     oneOf(r, photometa.DateFromCapture, photometa.DateFromCapture, photometa.DateFromSidecar),
			IsTakenTimeUTC: r.IntN(3) == 0,
			UTCOffset:      oneOf(r, 0, photometa.NewUTCOffset(-5*time.Hour), photometa.NewUTCOffset(9*time.Hour)),
			DurationMillis: oneOf[uint32](r, 0, 3000, 3000),
			Shot:           oneOf[thumbstore.ShotID](r, 0, 0, 0, 0, 1, 2),
			Details:        thumbstore.Details{Position: oneOf(r, thumbstore.Position{}, thumbstore.Position{}, berlin, tokyo)},
			Keywords:       oneOf(r, thumbstore.Keywords{}, thumbstore.NoKeywords, thumbstore.NewKeywords("tcat\n")),
			ParserVersion:  oneOf[uint8](r, 0, thumbstore.CurrentParserVersion),
			ThumbnailState: oneOf(r, thumbstore.StatePending, thumbstore.StateUnavailable),
			IsNotMedia:     r.IntN(20) == 0,
		}, nil)
	}
}

// describeIndex lists everything that an index can tell.
func describeIndex(pi *photoIndex) (lines []string) {
	add := func(values ...any) { lines = append(lines, fmt.Sprintf("%+v", values)) }
	paths := func(o *Timeline) (list []string) {
		for i := range o.Len() {
			list = append(list, o.At(i).Path)
		}
		return list
	}
	for at, m := range pi.allItems() {
		add(m.photo(), m.hasUnreadFile)
		for r, role := range pi.filesOfItemAt(at) {
			add(r.path(), role)
		}
	}
	for n := range int32(len(pi.included)) {
		file := pi.positions.fileAt(n)
		section := pi.sections[0].Section(pi.sections[0].VisibilityOf(file.path()))
		i, isShown := section.IndexOf(file.path())
		add(file.path(), *file.resolve(), i, isShown, section.InFolderOf(file.path()).Len())
		if isShown {
			add(section.KeywordsAt(i))
		}
	}
	for _, list := range [][]fileRef{pi.filesWithoutMetadata, pi.outdatedFiles, pi.outsideWithoutThumbnail} {
		add(slices.SortedFunc(filesOf(list), func(a, b File) int { return strings.Compare(a.Path, b.Path) }))
	}
	for v, section := range pi.sections {
		groups, bytes := section.Duplicates()
		add(groups, bytes, section.DuplicateCount(photometa.Visibility(v)) == len(groups))
		add(section.Months(), section.TagCounts(), section.PlaceGroups(), paths(section.Where(Filter{SearchText: "cat 0001"})))
	}
	add(slices.Sorted(pi.sections[0].ScreenshotPaths()))
	add(paths((&Shared{index: pi}).Timeline()))
	return lines
}

// describeTimeline describes the library, the photos outside it, and what a partner gets.
func describeTimeline(o *Timeline, choice *circlestate.LibraryFolders) []string {
	lines := append(describeIndex(o.index), fmt.Sprintf("%+v", o.Folders()))
	if o.index.outside != nil {
		lines = append(lines, describeIndex(o.index.outside())...)
	}
	return append(lines, describeIndex(o.ShareAs(Source{Folders: choice}).index)...)
}

func TestUpdate_EqualsBuildAfterRandomChanges(t *testing.T) {
	const seeds, steps = 4, 100
	zone, extended := time.FixedZone("", 3*3600), 0
	for seed := range uint64(seeds) {
		l := newRandomLibrary(t, seed)
		tree := testkit.Value(ReadTree(t.Context(), l.fs, "ada", nil))
		var updated *Timeline
		var described []string
		var choice *circlestate.LibraryFolders
		for step := range steps {
			for range 1 + l.Rand.IntN(2) {
				l.Next()
			}
			l.readMetadata(tree)
			if l.Rand.IntN(20) == 0 { // the owner shares or withdraws a folder
				choice = oneOf(l.Rand, nil, &circlestate.LibraryFolders{Names: []string{"DCIM"}})
			}
			if step%10 == 5 {
				l.DuringRejectedWrite(func() { tree = testkit.Value(ReadTree(t.Context(), l.fs, "ada", nil)) })
			}
			tree = testkit.Value(ReadTree(t.Context(), l.fs, "ada", tree))
			earlier := updated
			updated = updated.Update(tree, l.metadata, zone)
			extended += boolToInt(updated.index.indexByPosition != nil)
			if earlier != nil && step%10 == 0 {
				earlier.Update(earlier.index.tree, l.metadata, zone) // a second successor must not overwrite the first
				if got := describeIndex(earlier.index); !slices.Equal(got, described[:len(got)]) {
					t.Fatalf("seed %d, step %d: an update has changed the earlier timeline", seed, step)
				}
			}
			built := Build(testkit.Value(ReadTree(t.Context(), l.fs, "ada", nil)), l.metadata, zone)
			described = describeTimeline(updated, choice)
			if want := describeTimeline(built, choice); !slices.Equal(want, described) {
				t.Fatalf("seed %d, step %d (-built +updated):\n%s", seed, step, cmp.Diff(want, described))
			}
		}
	}
	if extended < seeds*steps/2 {
		t.Errorf("only %d of %d updates did without a whole build", extended, seeds*steps)
	}
}

func TestReadTree_DropsRejectedWriteBehindAFilter(t *testing.T) {
	l := newRandomLibrary(t, 0)
	filtered := space.New(space.Config{Store: struct{ space.Store }{l.Store}, Account: "ben"})
	read := func(earlier *Tree) *Tree { return testkit.Value(ReadTree(t.Context(), filtered, "", earlier)) }
	for step := range 50 {
		l.Next()
		var tree *Tree
		l.DuringRejectedWrite(func() { tree = read(nil) })
		tree = read(tree)
		if d := cmp.Diff(slices.Collect(read(nil).Files()), slices.Collect(tree.Files())); d != "" {
			t.Fatalf("step %d (-listed +cached):\n%s", step, d)
		}
		if read(tree) != tree {
			t.Fatalf("step %d: an unchanged view was read again", step)
		}
	}
}

func (l *randomLibrary) put(path string, e thumbstore.Entry) {
	result := testkit.Value(l.fs.Put(l.T.Context(), path, strings.NewReader("photo"), space.PutOptions{}))
	e.DateSource = photometa.DateFromCapture
	l.metadata.Put(thumbstore.KeyForVersion(result.Info.VersionID), e, nil)
}

func TestUpdate_HidesUnreadFileOfTheSameSize(t *testing.T) {
	l := newRandomLibrary(t, 0)
	l.put("/secret.jpg", thumbstore.Entry{ContentHash: 1})
	testkit.Value(l.fs.Put(t.Context(), "/unread.jpg", strings.NewReader("photo"), space.PutOptions{}))
	var tree *Tree
	var updated *Timeline
	for i, v := range []photometa.Visibility{photometa.Visible, photometa.Visible, photometa.Hidden, photometa.Visible} {
		testkit.Value(l.fs.SetProps(t.Context(), "/secret.jpg", map[string][]byte{photometa.VisibilityProp: v.Value()}, space.WriteOptions{}))
		tree = testkit.Value(ReadTree(t.Context(), l.fs, "ada", tree))
		updated = updated.Update(tree, l.metadata, time.UTC)
		if got := updated.VisibilityOf("/unread.jpg"); got != v {
			t.Errorf("step %d: the unread file is in section %v, want %v", i, got, v)
		}
		if i >= 1 && updated.index.indexByPosition == nil {
			t.Errorf("step %d built the whole timeline", i)
		}
	}
}

// A video without any photo near it gets the home zone, which moves from none to Berlin, none and Tokyo.
func TestUpdate_FollowsHomeZone(t *testing.T) {
	l := newRandomLibrary(t, 0)
	l.put("/clip.mp4", thumbstore.Entry{TakenUnix: 1e9, IsTakenTimeUTC: true})
	var tree *Tree
	var updated *Timeline
	var hours []int
	wholeBuilds := 0
	for day := range 100 {
		e := thumbstore.Entry{TakenUnix: 1.5e9 + int64(day)*daySeconds, Details: thumbstore.Details{Position: tokyo}}
		if day < 30 {
			e.Details.Position = berlin
		}
		l.put(fmt.Sprintf("/%d.jpg", day), e)
		tree = testkit.Value(ReadTree(t.Context(), l.fs, "ada", tree))
		updated = updated.Update(tree, l.metadata, time.UTC)
		wholeBuilds += boolToInt(updated.index.indexByPosition == nil)
		if diff := cmp.Diff(describeIndex(Build(tree, l.metadata, time.UTC).index), describeIndex(updated.index)); diff != "" {
			t.Fatalf("day %d (-built +updated):\n%s", day, diff)
		}
		hours = append(hours, updated.At(updated.Len()-1).TakenAt.Hour())
	}
	if hours = slices.Compact(hours); !slices.Equal(hours, []int{1, 3, 1, 10}) || wholeBuilds > 30 {
		t.Errorf("the video was taken at the hours %v; %d of 100 updates built the whole timeline", hours, wholeBuilds)
	}
}

// An import may change more names than the change log reports, and more files than an index has room for.
func TestUpdate_EqualsBuildAfterLargeImport(t *testing.T) {
	l := newRandomLibrary(t, 0)
	testkit.Value(l.fs.EnsureFolder(t.Context(), "/DCIM"))
	var tree *Tree
	var updated *Timeline
	photoCount := 0
	for _, step := range []struct {
		photos       int
		isWholeBuild bool
	}{{10, true}, {1, false}, {2600, true}, {1, false}, {minAppendedFiles, true}, {1, false}} {
		for range step.photos {
			photoCount++
			e := thumbstore.Entry{ContentHash: uint64(1 + photoCount%3000), TakenUnix: 1.5e9 + l.Rand.Int64N(1e8)}
			l.put(fmt.Sprintf("/DCIM/IMG_%04d.JPG", photoCount), e)
		}
		tree = testkit.Value(ReadTree(t.Context(), l.fs, "ada", tree))
		updated = updated.Update(tree, l.metadata, time.UTC)
		if isWholeBuild := updated.index.indexByPosition == nil; isWholeBuild != step.isWholeBuild {
			t.Errorf("%d photos: whole build is %v, want %v", photoCount, isWholeBuild, step.isWholeBuild)
		}
		built := Build(testkit.Value(ReadTree(t.Context(), l.fs, "ada", nil)), l.metadata, time.UTC)
		if updated.Len() != min(photoCount, 3000) || !slices.Equal(allPhotos(built), allPhotos(updated)) {
			t.Fatalf("%d photos: the %d updated items differ from the %d built ones", photoCount, updated.Len(), built.Len())
		}
	}
}

func allPhotos(o *Timeline) (list []Photo) {
	for i := range o.Len() {
		list = append(list, o.At(i))
	}
	return list
}

func TestWith_EqualsWholeMergeAfterRandomChanges(t *testing.T) {
	const seeds, steps = 3, 150
	followed := 0
	for seed := range uint64(seeds) {
		var libraries [3]*randomLibrary // the user's own, and those of two partners
		var trees [3]*Tree
		var timelines [3]*Timeline
		for i := range libraries {
			libraries[i] = newRandomLibrary(t, 3*seed+uint64(i))
		}
		r, partnerCount := libraries[0].Rand, 2
		var shared Source
		for step := range steps {
			for i, l := range libraries {
				if step > 0 && r.IntN(3) == 0 {
					continue
				}
				l.Next()
				trees[i] = testkit.Value(ReadTree(t.Context(), l.fs, "ada", trees[i]))
				l.readMetadata(trees[i])
				timelines[i] = timelines[i].Update(trees[i], l.metadata, time.UTC)
			}
			if r.IntN(15) == 0 { // a partner shares or withdraws photos
				shared.Since = oneOf(r, time.Time{}, time.Unix(1.5e9+10*daySeconds, 0))
				shared.Folders = oneOf(r, nil, nil, &circlestate.LibraryFolders{Names: []string{"DCIM"}})
				partnerCount = oneOf(r, 1, 2, 2)
			}
			var sources []*Shared
			for i := range partnerCount {
				shared.Name = fmt.Sprint("partner", i)
				sources = append(sources, timelines[1+i].ShareAs(shared))
			}
			own := timelines[0]
			followed += boolToInt((&Timeline{index: own.index, sources: sources}).canFollow(own.index.latestMerge.Load()))
			got, want := own.With(sources...), own.merge(sources)
			if !slices.Equal(allPhotos(got), allPhotos(want)) || !slices.Equal(got.Months(), want.Months()) {
				t.Fatalf("seed %d, step %d (-merged +followed):\n%s", seed, step, cmp.Diff(allPhotos(want), allPhotos(got)))
			}
		}
	}
	if followed < seeds*steps/4 {
		t.Errorf("only %d of %d merges followed an earlier one", followed, seeds*steps)
	}
}

func TestFileList_AppendsWithoutChangingOtherLists(t *testing.T) {
	add := func(l fileList, name string) fileList {
		return l.replace(map[string]bool{name: true}, []mediaFile{{name: name}})
	}
	base := add(add(add(fileList{}, "a"), "b"), "c") // has room for a fourth file
	first, second := add(base, "d"), add(base, "e")
	var got []string
	for _, l := range []fileList{base, first, second, add(first, "f"), add(first, "b2")} {
		names := ""
		for _, x := range l.all() {
			names += x.name
		}
		got = append(got, names)
	}
	if want := []string{"abc", "abcd", "abce", "abcdf", "abb2cd"}; !slices.Equal(got, want) {
		t.Errorf("the lists are %q, want %q", got, want)
	}
	if &first.followed[0] != &base.followed[0] {
		t.Error("the first addition has copied the list")
	}
}

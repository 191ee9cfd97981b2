//go:build !race || long

package catalog

import (
	"maps"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// putProgramObjects stores objects of a program from pairs of names and values.
func (s mergeSide) putProgramObjects(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		s.do(objectOp(ObjectOp{PutName: ProgramPrefix + pairs[i], ETag: pairs[i+1]}))
	}
}

var asideFolderPattern = regexp.MustCompile(`^aside/[^/]+/[^/]+/`)

func (s mergeSide) programObjects() map[string]string {
	all := map[string]string{}
	for o := range s.view().objectsWithPrefix(ProgramPrefix) {
		all[asideFolderPattern.ReplaceAllString(o.Name[1:], "aside/")] = string(o.Content.Inline)
	}
	return all
}

func TestMerges_KeepOneHistoryOfProgramAndAllImages(t *testing.T) {
	base := mergeSide{newTestSpace(t), ann, 1}
	base.level = 4
	base.do(objectOp(ObjectOp{PutName: LeaseName, ETag: "run"}))
	base.putProgramObjects("1", "common", "2", "common", "image/old", "old")
	images := map[string]string{"image/old": "old", "image/source": "s", "image/target": "t"}
	for name, tc := range map[string]struct {
		changeTarget func(mergeSide)
		want         map[string]string
	}{
		"only the source ran": {func(mergeSide) {}, map[string]string{"2": "common", "3": "source", "4": "source"}},
		"the target stored unsaved changes": {func(s mergeSide) { s.putProgramObjects("snapshots/aside/1", "target") },
			map[string]string{"2": "common", "3": "source", "4": "source", "snapshots/aside/1": "target"}},
		"both ran": {func(s mergeSide) { s.putProgramObjects("3", "target") },
			map[string]string{"1": "common", "2": "common", "3": "target", "aside/2": "common", "aside/3": "source", "aside/4": "source"}},
		"the target wrote to the bucket": {func(s mergeSide) { s.do(putObject("media", "target")) },
			map[string]string{"1": "common", "2": "common", "aside/2": "common", "aside/3": "source", "aside/4": "source"}},
	} {
		for _, days := range mergeHistories {
			target, source := base.diverge()
			source.putProgramObjects("3", "source", "4", "source", "image/source", "s")
			source.do(objectOp(ObjectOp{Delete: []string{ProgramPrefix + "1"}}))
			target.putProgramObjects("image/target", "t")
			target.do(objectOp(ObjectOp{Delete: []string{ProgramImagePrefix + "old"}}))
			tc.changeTarget(target)
			source.wait(days)
			target.wait(days)
			target.merge(source)
			want := maps.Clone(images)
			maps.Copy(want, tc.want)
			if d := cmp.Diff(want, target.programObjects()); d != "" {
				t.Errorf("%s, after %d days (-want +got):\n%s", name, days, d)
			}
			target.wait(31)
			maps.DeleteFunc(want, func(name, _ string) bool { return isSetAside(ProgramPrefix + name) })
			if d := cmp.Diff(want, target.programObjects()); d != "" || len(target.mergeWrites(source)) > 0 {
				t.Errorf("%s, a month later (-want +got):\n%s", name, d)
			}
		}
	}
}

func TestMerges_FillEmptySpaceWithProgram(t *testing.T) {
	source := mergeSide{newTestSpace(t), ann, 1}
	source.level = 4
	source.putProgramObjects("1", "data", "image/a", "image", "aside/house/date/1", "older")
	target := mergeSide{newTestSpace(t), bob, 2}
	if target.merge(source); !maps.Equal(source.programObjects(), target.programObjects()) {
		t.Errorf("merged %v", target.programObjects())
	}
}

func TestProgramObjects_HaveNoHistoryAndNeedLevelFour(t *testing.T) {
	b := newTestBucket(t, "a")
	b.put("h1", "first")
	before := b.now
	b.put("h1", "second")
	b.put("h2", "third")
	b.restore(before)
	b.do(ObjectOp{Delete: []string{"h2"}, KeepHistory: true})
	if b.expect(map[string]string{"h1": "second"}); b.Stats().RetainedBytes != 0 {
		t.Errorf("deleted objects are retained: %+v", b.Stats())
	}
	for _, op := range []ObjectOp{{PutName: "h1"}, {Delete: []string{"h1"}}, {Conditions: []ObjectCondition{{Name: "h1"}}}} {
		if w := b.newWrite(op); w.Op.MinLevel() != 4 || w.ForLevel(3).Op.Objects != nil {
			t.Errorf("a box of level 3 would receive %+v", op)
		}
	}
}

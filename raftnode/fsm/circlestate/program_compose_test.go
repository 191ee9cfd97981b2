package circlestate

import (
	"bytes"
	"fmt"
	"testing"

	"redhen/provision/wire"
)

// addSides gives a program further containers until it has count.
func addSides(p *Program, count int) {
	for len(p.Sides)+1 < count {
		side := Container{Image: p.Image}
		side.Name = fmt.Sprint("side", len(p.Sides))
		p.Sides = append(p.Sides, side)
	}
}

func TestProgram_Level6SettingsStayOutOfCircleWithOlderBox(t *testing.T) {
	for name, edit := range map[string]func(*Service){
		"project":          func(s *Service) { s.Program.Compose = ComposeProject{"shop", true, true, true} },
		"five containers":  func(s *Service) { addSides(s.Program, 5) },
		"eight containers": func(s *Service) { addSides(s.Program, 8) },
		"literal file":     func(s *Service) { s.Program.Files = []File{{Target: "/a", IsLiteral: true}} },
		"literal file of a side container": func(s *Service) {
			addSides(s.Program, 2)
			s.Program.Sides[0].Files = []File{{Target: "/a", IsLiteral: true}}
		},
		"beside a setting of level 5": func(s *Service) {
			s.OpenPaths = []string{"/api/"}
			s.Program.Compose.Name = "shop"
		},
	} {
		t.Run(name, func(t *testing.T) {
			base := newFullCircle(t, 5)
			base.setProgram(1)
			old, branch := base.fork(t)
			change := func(s side) Command { return s.editSite(serviceID, func(site *Site) { edit(site.Service) }) }
			old.applyExpect(CircleLevelTooLow, old.by, change(old))

			branch.upgrade(6)
			branch.do(change(branch))
			old.mergeBranch(branch.by, branch.testCircle, true)
			if s := old.space(serviceID); s.requiredLevel() > 5 || !BranchNeedsUpgrade(branch.view(), old.view()) {
				t.Errorf("the merge has brought %+v, or would discard the branch", s.Program())
			}
			old.upgrade(6)
			old.mergeBranch(branch.by, branch.testCircle, true)
			got, want := old.space(serviceID).Program(), branch.space(serviceID).Program()
			want.GoBack = got.GoBack // the merge drops a request that has been carried out
			if !bytes.Equal(encode(got), encode(want)) {
				t.Errorf("after the upgrade, the merge gives %+v, want %+v", got, want)
			}

			bundle := branch.view().MergeBundle()
			if _, err := DecodeMergeBundle(wire.MustMarshal(bundle)); err != nil {
				t.Errorf("the circle cannot merge with another: %v", err)
			}
			bundle.FormatLevel = 5
			if _, err := DecodeMergeBundle(wire.MustMarshal(bundle)); err == nil {
				t.Error("a bundle of level 5 may have the setting")
			}
		})
	}
}

func TestProgram_FourContainersStayAtLevel5(t *testing.T) {
	p := testPod()
	addSides(p, 4)
	if p.RequiredLevel() != 5 || ContainerLimit(5) != 4 || ContainerLimit(6) != 8 {
		t.Errorf("the level is %d, and the limits are %d and %d", p.RequiredLevel(), ContainerLimit(5), ContainerLimit(6))
	}
}

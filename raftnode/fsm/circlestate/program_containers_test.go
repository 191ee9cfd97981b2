package circlestate

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

// testPod returns a program that uses every list of the containers' settings.
func testPod() *Program {
	p := testProgram()
	p.Entrypoint, p.Aliases = []string{"/init"}, []string{"web"}
	p.DependsOn = []Dependency{{"migrate", ConditionCompleted}}
	p.Mounts = []Mount{{Folder: "uploads", Target: "/data/uploads"}}
	p.Files, p.Tmpfs = []File{{Target: "/run/secrets/key", IsSecret: true}}, []Tmpfs{{Target: "/run"}}
	p.Placeholders = []Variable{{Name: "PASSWORD", IsSecret: true}}
	migrate := Container{Image: p.Image, Args: []string{"migrate"}, Env: []Variable{{Name: "A"}}}
	migrate.Name, migrate.DependsOn = "migrate", []Dependency{{"db", ConditionHealthy}}
	migrate.Mounts = []Mount{{Folder: "data", Target: "/etc/app.ini", Subpath: "conf/app.ini", IsFile: true, IsReadOnly: true}}
	db := Container{Image: p.Image[:len(p.Image)-1] + "b"}
	db.Name, db.HealthCheck.Test = "db", []string{"CMD-SHELL", "pg_isready"}
	p.Sides = []Container{migrate, db}
	return p
}

func TestProgram_ListsContainersAndFolders(t *testing.T) {
	p := testPod()
	var order, folders []string
	for _, c := range p.StartOrder() {
		order = append(order, c.Name)
	}
	for _, f := range p.DataFolders() {
		for _, use := range f.Uses {
			folders = append(folders, f.Name+"="+use.Container+":"+use.Target)
		}
	}
	want := "[db migrate app] [data=app:/data data=migrate:/etc/app.ini uploads=app:/data/uploads] 2"
	if got := fmt.Sprint(order, folders, len(p.Images())); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, p := range []*Program{testProgram(), testPod()} {
		next := p.Clone()
		if next.SetContainers(p.Containers()); !bytes.Equal(encode(next), encode(p)) {
			t.Errorf("SetContainers has turned %+v into %+v", p, next)
		}
	}
}

func TestProgram_CloneSharesNoContainerSettings(t *testing.T) {
	p := testPod()
	c := p.Clone()
	c.Entrypoint[0], c.Aliases[0], c.DependsOn[0], c.Mounts[0], c.Files[0], c.Tmpfs[0] = "", "", Dependency{}, Mount{}, File{}, Tmpfs{}
	c.Placeholders[0], c.Sides[0].Args[0], c.Sides[0].Env[0], c.Sides[0].Mounts[0] = Variable{}, "", Variable{}, Mount{}
	c.Sides[1].HealthCheck.Test[0] = ""
	if !bytes.Equal(encode(p), encode(testPod())) {
		t.Errorf("the original has become %+v", p)
	}
}

func TestProgram_CheckNamesTheContainerSetting(t *testing.T) {
	for i, tc := range []struct {
		want string
		edit func(*Program)
	}{
		{"", func(*Program) {}},
		{"containers", func(p *Program) { addSides(p, MaxProgramContainers+1) }},
		{"option", func(p *Program) { p.Compose.Name = "a\n127.0.0.1 b" }},
		{"image", func(p *Program) { p.Sides[1].Image = "postgres" }},
		{"container", func(p *Program) { p.Sides[1].Name = "App" }},
		{"container", func(p *Program) { p.Sides[1].Name = "../db" }},
		{"container", func(p *Program) { p.Sides[1].Name = "" }},
		{"container", func(p *Program) { p.Aliases = []string{"db"} }},
		{"container", func(p *Program) { p.Hostname = "a\n127.0.0.1 b" }},
		{"user", func(p *Program) { p.User = "a:b:c" }},
		{"argument", func(p *Program) { p.Entrypoint = []string{"a\x00"} }},
		{"variable", func(p *Program) { p.Sides[0].Env[0].Name = "A B" }},
		{"variable", func(p *Program) { p.Placeholders[0].Name = "REDHEN_URL" }},
		{"volume", func(p *Program) { p.Mounts[0].Target = "/data" }},
		{"volume", func(p *Program) { p.Mounts[0].Folder = ".." }},
		{"volume", func(p *Program) { p.Mounts[0].Folder = "a/b" }},
		{"volume", func(p *Program) { p.Sides[0].Mounts[0].Subpath = "../db" }},
		{"volume", func(p *Program) { p.Sides[0].Mounts[0].Subpath = "" }},
		{"volume", func(p *Program) { p.Files[0].Content = "a secret in the record" }},
		{"volume", func(p *Program) { p.Files[0].Mode = 0o4755 }},
		{"volume", func(p *Program) { p.Tmpfs[0].Target = "/proc/1" }},
		{"option", func(p *Program) { p.WorkDir = "relative" }},
		{"option", func(p *Program) { p.Sides[1].HealthCheck.Test = []string{"pg_isready"} }},
		{"dependency", func(p *Program) { p.DependsOn[0].Container = "missing" }},
		{"dependency", func(p *Program) { p.Sides[1].DependsOn = []Dependency{{Container: "app"}} }},
		{"dependency", func(p *Program) { p.DependsOn, p.Sides[1].DependsOn = nil, []Dependency{{"app", ConditionCompleted}} }},
	} {
		p, got := testPod(), ""
		tc.edit(p)
		if e, ok := errors.AsType[*ProgramError](p.Check()); ok {
			got = e.Setting
		}
		if got != tc.want {
			t.Errorf("case %d: the invalid setting is %q, want %q", i, got, tc.want)
		}
	}
}

// A form sends empty lists, which a box of level 4 must never see as fields.
func TestProgram_EmptyOptionsEncodeAsAtLevel4(t *testing.T) {
	p := testProgram()
	p.Entrypoint, p.Mounts, p.Sides, p.HealthCheck.Test = []string{}, []Mount{}, []Container{}, []string{}
	want := map[int]any{2: p.Image, 6: 80, 7: p.Volumes, 8: 256, 9: 512}
	if !bytes.Equal(encode(p), encode(want)) || p.RequiredLevel() != ProgramMinFormatLevel {
		t.Errorf("got %x at level %d, want %x", encode(p), p.RequiredLevel(), encode(want))
	}
}

func TestService_Level5SettingsStayOutOfCircleWithOlderBox(t *testing.T) {
	for name, edit := range map[string]func(*Service){
		"containers": func(s *Service) { s.Program = testPod() },
		"user":       func(s *Service) { s.Program.User = "1000" },
		"open paths": func(s *Service) { s.OpenPaths = []string{"/api/"} },
	} {
		base := newFullCircle(t, 4)
		base.setProgram(1)
		old, branch := base.fork(t)
		change := func(s side) Command { return s.editSite(serviceID, func(site *Site) { edit(site.Service) }) }
		if out := old.apply(old.by, change(old)); out.Code != CircleLevelTooLow {
			t.Errorf("%s at level 4: %s", name, out.Code)
		}
		branch.upgrade(5)
		branch.do(change(branch))
		old.mergeBranch(branch.by, branch.testCircle, true)
		if s := old.space(serviceID); s.requiredLevel() != 4 || !BranchNeedsUpgrade(branch.view(), old.view()) {
			t.Errorf("%s: the merge has brought %+v, or would discard the branch", name, s.Site.Service)
		}
		old.upgrade(5)
		old.mergeBranch(branch.by, branch.testCircle, true)
		if s := old.space(serviceID); s.requiredLevel() != 5 || BranchNeedsUpgrade(branch.view(), old.view()) {
			t.Errorf("%s after the upgrade: %+v", name, s.Site.Service)
		}
	}
}

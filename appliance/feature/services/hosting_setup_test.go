//go:build long

package services_test

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/frontend/page/pagetest"
)

// Neither box has a container runtime, and only Anna's is installed on a Linux server.
func TestHostingPage_TellsTheKeeperOfAServerWhatToRun(t *testing.T) {
	name := imagetest.NewRegistry(t, nil).Push(t, "notes:1", notesImage(t, "amd64", "first", "3000/tcp"))
	synctest.Test(t, func(t *testing.T) {
		e := programEnv{Env: appliancetest.New(t, featuresOn(nil), appliancetest.Config{
			EnableWebUI:  true,
			ModifyConfig: func(b *appliancetest.Box, c *core.Config) { c.IsInstalled = b.Name == "mill" },
		})}
		e.mill, e.oak = e.StartBox("mill", "Mill Lane", e.Net.AddMachine()), e.StartBox("oak", "Oak Lane", e.Net.AddMachine())
		e.mill.CreateCircle("Henhouse", "anna")
		e.oak.Join(e.mill, "ben")
		e.WaitForReplication(2, 5*time.Minute)
		e.WaitSettled()
		anna, ben := e.mill.LoggedInBrowser("anna"), e.oak.LoggedInBrowser("ben")
		command := pagetest.Verbatim("sudo apt install crun catatonit")
		anna.Get("/").WantNo("@hosting.setup.card")
		anna.Get("/hosting").WantText(command, "@hosting.setup.root")

		form := anna.Get("/services").Click("@program.install").Click("@program.other")
		form.Submit("@program.install.button", "service", "notes", "image", "docker pull "+name, "audience", "public", "disk", "64 MB")
		page := anna.WaitForText("/", "@hosting.setup.card").Click("@hosting.setup.how").WantText(command)
		ben.WaitForText("/hosting", "@program.problem.unsupported").WantNo(command)
		ben.Get("/").WantNo("@hosting.setup.card")
		page.Submit("@hosting.decline")
		anna.Get("/").WantNo("@hosting.setup.card")
	})
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/composeupload"
	"redhen/appliance/feature/services/dataarchive"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/frontend/api"
)

// composeFlags holds the flags of "service install" and "service update" for compose files.
type composeFlags struct {
	files, images                        []string
	web, registry                        string
	isDryRun, pullsImages, removesUnused bool
}

// register adds the flags to a command that has those of [programFlags].
func (c *composeFlags) register(cmd *cobra.Command, isUpdate bool) {
	flags := cmd.Flags()
	flags.StringArrayVar(&c.files, "compose", nil, "compose `FILE`, or its folder or an archive of that; repeat the flag for files that override it")
	flags.StringArrayVar(&c.images, "images", nil, "`FILE` from docker save or podman save with images of the compose file; can be repeated")
	flags.StringVar(&c.web, "web", "", "`CONTAINER` of the compose file that serves HTTP, if that is unclear")
	flags.StringVar(&c.registry, "registry", "", "`HOST` for --registry-login, if the compose file names several registries")
	flags.BoolVar(&c.isDryRun, "dry-run", false, "only show what the compose file would do")
	if isUpdate {
		flags.BoolVar(&c.pullsImages, "pull", false, "also download the compose file's images whose names have not changed")
		flags.BoolVar(&c.removesUnused, "remove-unused", false, "remove the data folders and secrets that the compose file no longer has")
	} else {
		cmd.MarkFlagsOneRequired("image", "archive", "preset", "compose")
	}
	cmd.Long += "\nWith --compose, the variables are those that the compose file refers to, and the command uploads\n" +
		"the files and folders that the compose file needs from its own folder."
	const excluded = "image archive preset volume add-volume unset-env entrypoint reset-entrypoint user cross-architectures skip-health-check"
	for other := range strings.FieldsSeq(excluded) {
		if flags.Lookup(other) != nil {
			cmd.MarkFlagsMutuallyExclusive("compose", other)
		}
	}
}

// checkUnused refuses the flags that need --compose.
func (*composeFlags) checkUnused(cmd *cobra.Command) error {
	for _, name := range []string{"images", "web", "registry", "dry-run", "pull", "remove-unused"} {
		if cmd.Flags().Changed(name) {
			return &usageError{fmt.Errorf("--%s needs --compose", name)}
		}
	}
	return nil
}

func (c composeFlags) request(f programFlags) serviceapi.ComposeRequest {
	r := serviceapi.ComposeRequest{Service: f.Service, As: f.As, IsUpdate: f.IsUpdate, Audience: f.Audience}
	r.ComposeSettings = service.ComposeSettings{
		Variables:        f.Env,
		SecretVariables:  f.SecretEnv,
		Web:              c.web,
		Port:             f.Port,
		MemoryMiB:        f.MemoryMiB,
		DiskMiB:          f.DiskMiB,
		IsStopped:        f.IsStopped != nil && *f.IsStopped,
		PullsImages:      c.pullsImages,
		RemovesUnused:    c.removesUnused,
		Registry:         c.registry,
		RegistryLogin:    f.RegistryLogin,
		RegistryPassword: f.RegistryPassword,
	}
	return r
}

// composeSender uploads a project, and installs it.
type composeSender struct {
	*app
	request serviceapi.ComposeRequest
	folder  *composeupload.Local // nil if the project is in an archive
}

// sendCompose previews a compose file, and installs it. The result of a dry run is nil.
func (a *app) sendCompose(ctx context.Context, f programFlags, c composeFlags) (*service.Overview, error) {
	if f.Args != nil {
		return nil, &usageError{errors.New("with --compose, the arguments belong in the compose file")}
	}
	s := &composeSender{app: a, request: c.request(f)}
	defer s.close(ctx)
	if err := s.uploadProject(ctx, c); err != nil {
		return nil, err
	}
	preview, err := s.showPreview(ctx, c.isDryRun)
	if err != nil || c.isDryRun {
		return nil, err
	}
	if err := s.uploadData(ctx, preview); err != nil {
		return nil, err
	}
	last, err := serviceapi.InstallCompose.Call(ctx, a.apiClient(), s.request, a.imageProgress())
	if err == nil {
		s.request.UploadID = "" // the box has deleted it
	}
	return last.Result, err
}

// showPreview prints the preview, and fails if it has problems. With --json, a dry run only prints it,
// and an installation leaves the refusal to the box, whose error lists the problems.
func (s *composeSender) showPreview(ctx context.Context, isDryRun bool) (service.ComposePreview, error) {
	preview, err := serviceapi.PreviewCompose.Call(ctx, s.apiClient(), s.request)
	if err != nil {
		return preview, err
	}
	if isDryRun {
		err = s.printResult(preview, func(w io.Writer) { writeComposePreview(w, preview) })
	} else if !s.jsonOutput {
		writeComposePreview(s.stderr, preview)
	} else if preview.IsReady {
		s.warnAboutAccess(preview)
	}
	if !preview.IsReady && !s.jsonOutput {
		err = &api.Error{Code: "compose-refused", Message: "The compose file cannot be installed as it is."}
	}
	return preview, err
}

// warnAboutAccess prints the notes about who can reach what. They must appear before the service can
// become public, so they cannot wait for the JSON result.
func (s *composeSender) warnAboutAccess(preview service.ComposePreview) {
	for _, group := range preview.NoteGroups {
		if group.Subject == string(compose.GroupAccess) {
			writeComposeNoteGroup(s.stderr, group)
		}
	}
}

func (s *composeSender) close(ctx context.Context) {
	if s.folder != nil {
		s.folder.Root.Close()
	}
	if s.request.UploadID != "" { // if this fails, the upload expires
		_ = serviceapi.DiscardComposeUpload.Run(ctx, s.apiClient(), serviceapi.ComposeDiscardRequest{ID: s.request.UploadID, As: s.request.As})
	}
}

// uploadProject uploads the images, and everything that the compose file needs except for the contents
// of folders.
func (s *composeSender) uploadProject(ctx context.Context, c composeFlags) error {
	isArchive, err := s.openFolder(c.files)
	if err != nil {
		return &usageError{err}
	}
	archives := slices.Clone(c.images)
	if isArchive {
		archives = slices.Insert(archives, 0, c.files[0])
	} else {
		variables := maps.Clone(s.request.Variables)
		maps.Copy(variables, s.request.SecretVariables)
		project := s.folder.Load(compose.Options{Name: s.request.Service, ComposeFiles: s.request.Files, Variables: variables})
		if err := s.uploadStream(ctx, s.folder.WriteProject); err != nil {
			return err
		}
		if project.IsExport() {
			archives = append(s.folder.ExportedArchives(), archives...)
		}
	}
	for _, name := range archives {
		if err := s.uploadFile(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// openFolder opens the folder of the compose files, unless the first is an archive.
func (s *composeSender) openFolder(files []string) (isArchive bool, _ error) {
	info, err := os.Stat(files[0])
	if err != nil {
		return false, err
	}
	dir := files[0]
	if !info.IsDir() {
		dir = filepath.Dir(dir)
		isArchive, err = isArchiveFile(files[0])
	}
	if err == nil && len(files) > 1 && (isArchive || info.IsDir()) {
		err = errors.New("only a compose file can be followed by another --compose")
	}
	if err != nil || isArchive {
		return isArchive, err
	}
	if !info.IsDir() {
		if s.request.Files, err = namesInFolder(dir, files); err != nil {
			return false, err
		}
	}
	root, err := os.OpenRoot(dir)
	if err == nil {
		s.folder = &composeupload.Local{Root: root}
	}
	return false, err
}

func isArchiveFile(name string) (bool, error) {
	file, err := os.Open(name)
	if err != nil {
		return false, err
	}
	defer file.Close()
	format, _, err := dataarchive.Detect(file, name)
	return format != dataarchive.SingleFile, err
}

// namesInFolder returns the paths of files relative to a folder.
func namesInFolder(dir string, files []string) (names []string, _ error) {
	for _, file := range files {
		absoluteDir, dirErr := filepath.Abs(dir)
		absolute, fileErr := filepath.Abs(file)
		name, err := filepath.Rel(absoluteDir, absolute)
		if err := cmp.Or(dirErr, fileErr, err); err != nil {
			return nil, err
		} else if !filepath.IsLocal(name) {
			return nil, fmt.Errorf("%s lies outside the folder of the first compose file", file)
		}
		names = append(names, filepath.ToSlash(name))
	}
	return names, nil
}

// uploadData uploads the contents of the folders that fill new data folders.
func (s *composeSender) uploadData(ctx context.Context, preview service.ComposePreview) error {
	if s.folder == nil || !preview.IsReady {
		return nil
	}
	var dirs []string
	for _, c := range preview.Containers {
		for _, f := range c.Folders {
			if info, _ := s.folder.Stat(f.Source); info.Mode.IsDir() && !slices.Contains(dirs, f.Source) {
				dirs = append(dirs, f.Source)
			}
		}
	}
	if dirs == nil {
		return nil
	}
	return s.uploadStream(ctx, func(w io.Writer) error { return s.folder.WriteFolders(w, dirs) })
}

func (s *composeSender) uploadFile(ctx context.Context, name string) error {
	isArchive, err := isArchiveFile(name)
	if err != nil || !isArchive {
		return &usageError{cmp.Or(err, fmt.Errorf("%s is not an archive", name))}
	}
	file, err := os.Open(name)
	if err != nil {
		return &usageError{err}
	}
	defer file.Close()
	return s.upload(ctx, filepath.Base(name), file)
}

// uploadStream uploads the tar archive that write produces. An error of write takes precedence,
// because it names the local file.
func (s *composeSender) uploadStream(ctx context.Context, write func(io.Writer) error) error {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() { // returns at the latest when r is closed
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := s.upload(ctx, "", r)
	r.Close()
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, io.ErrClosedPipe) {
		return &usageError{fmt.Errorf("read the compose file's folder: %w", writeErr)}
	}
	return err
}

func (s *composeSender) upload(ctx context.Context, name string, content io.Reader) error {
	in := serviceapi.ComposeUploadRequest{As: s.request.As, ID: s.request.UploadID, Name: name, Upload: api.Upload{Content: s.activity.count(content)}}
	upload, err := serviceapi.UploadComposeFile.Call(ctx, s.apiClient(), in)
	if err == nil {
		s.request.UploadID = upload.ID
	}
	return err
}

func writeComposePreview(w io.Writer, p service.ComposePreview) {
	for _, c := range p.Containers {
		writeComposeContainer(w, c)
	}
	if len(p.Containers) > 0 {
		fmt.Fprintf(w, "Limits: %s of memory, %s for data\n", settingtext.FormatMiB(p.MemoryMiB), settingtext.FormatMiB(p.DiskMiB))
	}
	writeComposeNotes(w, p)
	for _, q := range p.Questions {
		label, flag := "Note:", "--env "+q.Variable+"=VALUE"
		if q.IsRequired {
			label = "Problem:"
		}
		if q.IsSecret {
			flag = "--secret-env " + q.Variable
		}
		fmt.Fprintf(w, "%s %s (Set it in .env, or with %s.)\n", label, q.Message, flag)
	}
	for _, problem := range p.Problems {
		fmt.Fprintln(w, "Problem:", problem.Message)
	}
	if p.NeedsEndpoint {
		fmt.Fprintf(w, "Problem: Name the container and the port that serve HTTP with --web and --port. Candidates: %s.\n",
			cmp.Or(strings.Join(p.Endpoints, ", "), "none"))
	}
	if p.LoginRegistry != "" {
		fmt.Fprintf(w, "To log in, add --registry %s --registry-login NAME.\n", p.LoginRegistry)
	}
	if p.HasUnused {
		fmt.Fprintln(w, "What the compose file no longer has is removed only with --remove-unused.")
	}
}

// writeComposeNotes prints a few notes one by one, and many under the titles of their groups.
func writeComposeNotes(w io.Writer, p service.ComposePreview) {
	if !p.HasManyNotes() {
		for _, note := range p.Notes {
			fmt.Fprintln(w, "Note:", note.Message)
		}
		return
	}
	for _, group := range p.NoteGroups {
		writeComposeNoteGroup(w, group)
	}
	fmt.Fprintln(w)
}

func writeComposeNoteGroup(w io.Writer, group service.ComposeNoteGroup) {
	fmt.Fprintf(w, "\n%s:\n", group.Title)
	for _, message := range group.Messages {
		fmt.Fprintln(w, "  *", message)
	}
}

func writeComposeContainer(w io.Writer, c service.ComposeContainer) {
	row := func(label string, values ...string) {
		if text := strings.Join(values, ", "); text != "" {
			fmt.Fprintf(w, "  %-13s %s\n", label, compose.Shorten(text))
		}
	}
	fmt.Fprintln(w, "Container", c.Name)
	row("Image", c.Image+" ("+c.ImageSource+")")
	if c.Port != 0 {
		row("Serves HTTP", fmt.Sprint("on port ", c.Port))
	}
	row("Starts after", c.StartsAfter...)
	row("Command", c.Command)
	for _, f := range c.Folders {
		state := "new"
		if f.IsKept {
			state = "keeps its data"
		} else if f.Source != "" {
			state = "filled from " + f.Source
		}
		row("Data folder", f.Path+" ("+state+")")
	}
	row("Files", c.Files...)
	row("Secrets", c.SecretEnv...)
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		row("Variable", name+"="+c.Env[name])
	}
}

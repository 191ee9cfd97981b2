//go:build night

package browser

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// awsSDKServer is a program's server. It signs the links, with nothing but the SDK's defaults.
const awsSDKServer = `
const { S3Client, PutObjectCommand, GetObjectCommand } = require("@aws-sdk/client-s3");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");
const { createPresignedPost } = require("@aws-sdk/s3-presigned-post");
(async () => {
	const config = JSON.parse(process.argv[1]), client = new S3Client(config), Bucket = "uploads";
	console.log(JSON.stringify({
		config,
		put: await getSignedUrl(client, new PutObjectCommand({ Bucket, Key: "put" })),
		get: await getSignedUrl(client, new GetObjectCommand({ Bucket, Key: "put" })),
		post: await createPresignedPost(client, { Bucket, Key: "post/${filename}", Conditions: [["content-length-range", 1, 4e6]] }),
	}));
})();`

// awsSDKPage is the script of the program's page. It returns a line for each step.
const awsSDKPage = `
import { S3Client, PutObjectCommand, GetObjectCommand, ListObjectsV2Command, DeleteObjectsCommand } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
window.upload = async ({ config, put, get, post }) => {
	const client = new S3Client(config), Bucket = "uploads", lines = [], text = "egg ".repeat(7e5), form = new FormData();
	const read = async Key => (await client.send(new GetObjectCommand({ Bucket, Key }))).Body.transformToString();
	const list = async () => (await client.send(new ListObjectsV2Command({ Bucket }))).Contents ?? [];
	lines.push("PUT " + (await fetch(put, { method: "PUT", body: new File([text], "a.txt") })).status + " " + (await (await fetch(get)).text() === text));
	Object.entries(post.fields).forEach(([name, value]) => form.append(name, value));
	form.append("file", new File([text], "Hühner 1.txt"));
	lines.push("POST " + (await fetch(post.url, { method: "POST", body: form })).status + " " + (await read("post/Hühner 1.txt") === text));
	await client.send(new PutObjectCommand({ Bucket, Key: "sdk\u0001", Body: text }));
	lines.push("SDK " + (await read("sdk\u0001") === text));
	await new Upload({ client, params: { Bucket, Key: "parts", Body: new Blob([text, text, text]) } }).done();
	lines.push("parts " + (await read("parts") === text.repeat(3)));
	const all = await list();
	await client.send(new DeleteObjectsCommand({ Bucket, Delete: { Objects: all.map(({ Key }) => ({ Key })) } }));
	lines.push("deleted " + all.length + ", left " + (await list()).length);
	for (const [Key, ContentType, Body] of [
		["public/a.svg", "image/svg+xml", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><script>window.hasRun = true</script></svg>'],
		["public/a.html", "text/html", "<script>window.hasRun = true</script>"],
		["public/a.js", "text/javascript", "self.hasRun = true"],
	]) await client.send(new PutObjectCommand({ Bucket, Key, ContentType, Body, ACL: "public-read" }));
	const image = Object.assign(new Image(), { src: new URL("public/a.svg", put).href });
	await image.decode();
	return [...lines, "image " + image.naturalWidth].join("\n");
};`

// runNode runs a program that finds the packages of .ci/setup, and returns its output.
func runNode(t *testing.T, stdin, program string, args ...string) string {
	modules, _ := filepath.Abs(cmp.Or(os.Getenv("NODE_PATH"), outDir+"/node/node_modules"))
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdin, cmd.Stderr, cmd.Env = strings.NewReader(stdin), t.Output(), append(os.Environ(), "NODE_PATH="+modules)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	return string(out)
}

// TestBucket_AcceptsUploadsFromTheAWSSDKInABrowser uses the SDK's default settings. They give
// path-style addresses for an IP address, and host-style addresses for a name.
func TestBucket_AcceptsUploadsFromTheAWSSDKInABrowser(t *testing.T) {
	script := runNode(t, awsSDKPage, outDir+"/node/node_modules/.bin/esbuild", "--bundle", "--log-level=error")
	program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/sdk.js" {
			w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
			fmt.Fprint(w, script)
		} else {
			fmt.Fprint(w, `<!doctype html><title>Wiki</title><script src="/sdk.js"></script>`)
		}
	}))
	defer program.Close()

	mill := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", mill.HTTPAddr)
	p.createCircle(mill)
	p.navigate(mill.URL() + "/buckets")
	p.fillFields("name", "uploads")
	p.tap("Create bucket")
	p.waitForText("Bucket created")
	p.tap("Create key")
	p.waitForText("Your new access key")
	key := regexp.MustCompile(`ID=(\w+)\s+\w+=(\w+)`).FindStringSubmatch(evalJS[string](p, `document.querySelector(".copy textarea").value`))
	for _, form := range [][4]string{{"Public access", "prefixes", "public/", "Make public"}, {"Access from websites (CORS)", "origins", program.URL, "Save websites"}} {
		p.navigate(mill.URL() + "/buckets/uploads")
		p.tap(form[0])
		p.fillFields(form[1], form[2])
		p.tap(form[3])
		p.waitForText("Change saved", "/uploads/public/")
	}
	evalJS[bool](p, `document.querySelectorAll(".folds details").forEach(d => d.open = true), true`)
	p.checkPage("bucket-public")

	for i, endpoint := range []string{mill.URL(), strings.Replace(mill.URL(), "127.0.0.1", "localhost", 1)} {
		config, _ := json.Marshal(map[string]any{"endpoint": endpoint, "region": "us-east-1", "credentials": map[string]string{"accessKeyId": key[1], "secretAccessKey": key[2]}})
		links := runNode(t, "", "node", "--no-warnings", "-e", awsSDKServer, string(config))
		p.navigate(program.URL)
		want := fmt.Sprintf("PUT 200 true\nPOST 204 true\nSDK true\nparts true\ndeleted %d, left 0\nimage 9", 4+3*i)
		if got := evalJS[string](p, "upload("+links+")"); got != want {
			t.Errorf("at %s:\n%s\nwant\n%s", endpoint, got, want)
		}
	}

	for _, name := range []string{"a.html", "a.svg"} {
		p.navigate(mill.URL() + "/uploads/public/" + name)
		if got := evalJS[string](p, `origin + " " + window.hasRun`); got != "null undefined" {
			t.Errorf("%s has the origin and the result %q", name, got)
		}
	}
	p.navigate(mill.URL() + "/healthz") // this page has no content security policy
	if got := evalJS[string](p, `Promise.allSettled([navigator.serviceWorker.register("/uploads/public/a.js"), import("/uploads/public/a.js"),
		new Promise((onload, onerror) => document.head.append(Object.assign(document.createElement("script"), {src: "/uploads/public/a.js", onload, onerror}))),
	]).then(all => all.map(r => r.status).join())`); got != "rejected,rejected,rejected" {
		t.Errorf("loading a public script in the box's origin: %s", got)
	}
}

//go:build !race || long

package buckets_test

import (
	"strings"
	"testing"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/buckets/s3/s3test"
	"redhen/appliance/frontend/page/pagetest"
)

func TestHostStyle_NamesOnlyExistingBuckets(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0].WithKey(bucket.KeyOptions{})
		send := func(method, address, body string, header ...string) pagetest.Response {
			t.Helper()
			r := pagetest.NewRequest(t, method, "http://"+address, strings.NewReader(body), header...)
			typed := r.Host
			r.Host = strings.ToLower(typed) // as boto3 signs it
			s3test.Sign(r, c.Key.ID, c.Key.Secret)
			r.Host = typed
			r.RemoteAddr = c.From + ":1"
			return pagetest.Serve(t, c.NewHandler(), r)
		}
		for _, name := range []string{"laptop", "laptop.2026", "mill", "hens"} {
			c.Expect("200", "PUT /"+name, "")
		}
		for host, want := range map[string]string{
			"laptop.hens.test": "/laptop/eggs/a", "LAPTOP.Hens.Test.:8443": "/laptop/eggs/a", "laptop.mill.hens.test": "/laptop/eggs/a",
			"laptop.2026.hens.test": "/laptop.2026/eggs/a", "laptop.nas.example": "/laptop/eggs/a", "laptop.2026.nas.example": "/laptop.2026/eggs/a",
			"mill.mill.local": "/mill/eggs/a",
			// These are path-style.
			"hens.test": "/eggs/a", "mill.hens.test": "/eggs/a", "storage.hens.test": "/eggs/a", "laptop.old.hens.test": "/eggs/a",
			"nas.example": "/eggs/a", "laptop.lan": "/eggs/a", "mill.example.ts.net": "/eggs/a", "[::1]:80": "/eggs/a",
		} {
			send("PUT", host+"/eggs/a", host).WantStatus(200)
			if got := c.Send("GET "+want, nil).Body; got != host {
				t.Errorf("%s has %q after an upload to %s", want, got, host)
			}
		}
		send("PUT", "laptop.hens.test/copy", "", "X-Amz-Copy-Source", "eggs/a").WantStatus(200)
		send("GET", "laptop.hens.test/?list-type=2", "").WantHTML("<Name>laptop<", "<Key>copy<", "<Key>eggs/a<")
		send("PUT", "laptop.hens.test/a", "egg", "Digest", "md5=00").WantStatus(400).WantHTML("BadDigest")

		for _, host := range []string{"typo.hens.test", "typo.nas.example"} {
			send("PUT", host+"/backup.tar", "data").WantStatus(404)
			send("PUT", host+"/eggs", "data").WantStatus(404)
			send("PUT", host+"/backup.tar", "", "X-Amz-Checksum-Crc32", "AAAAAA==").WantStatus(404)
			send("PUT", host+"/", "").WantStatus(404)
			send("GET", host+"/?list-type=2", "").WantStatus(404)
			send("PUT", host+"/eggs", "").WantStatus(200) // rclone does this before an upload
		}
		send("PUT", "typo.hens.test/backup.tar", "").WantStatus(404)
		c.Expect("400 MalformedXML", "PUT /backup.tar", "data")
		c.Expect("404", "HEAD /backup.tar", "")
		send("PUT", "nas.example/first", "").WantStatus(200)
		send("PUT", "storage.hens.test/second", "<CreateBucketConfiguration/>").WantStatus(200)

		c = at[0] // its key is valid only for the bucket eggs
		send("PUT", "laptop.nas.example/eggs/a", "through a proxy").WantStatus(200)
		send("PUT", "laptop.hens.test/eggs/a", "wrong key").WantStatus(403)
		if got := c.Send("GET /eggs/a", nil).Body; got != "through a proxy" {
			t.Errorf("/eggs/a has %q", got)
		}
	})
}

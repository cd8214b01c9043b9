package status

import (
	"cmp"
	"flag"
	"image"
	"image/color"
	"image/png"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

var (
	serveAt = flag.String("serve", "", "serve a page with the jobs of a shop at this `address`, such as 127.0.0.1:8080, to look at it")
	picture = flag.String("picture", "", "write the picture of that page into this `file`; it needs chromium")
)

// TestServe serves the page for development and takes the README's screenshot. Take it a few
// minutes after a slot of the 20-minute job, so that the job is shown as running.
//
//	go test ./status -run TestServe -picture ../docs/pictures/status-page.png
func TestServe(t *testing.T) {
	if *serveAt == "" && *picture == "" {
		t.Skip("runs only with -serve or -picture")
	}

	h := typicalStore(t, time.Now())
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			h.clock.Set(time.Now())
			if h.renew(t.Context()) != nil {
				return // the test is over
			}
		}
	}()

	l, err := net.Listen("tcp", cmp.Or(*serveAt, "127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: pageOf(t, h.Store, Options{Title: "Shop", Visitor: kim})}
	if *picture == "" {
		t.Fatal(server.Serve(l))
	}
	go server.Serve(l)
	defer server.Close()

	shot := filepath.Join(t.TempDir(), "page.png")
	out, err := exec.CommandContext(t.Context(), "chromium", "--headless", "--no-sandbox", "--hide-scrollbars", "--timeout=3000",
		"--window-size=1100,1082", "--user-data-dir="+t.TempDir(), "--screenshot="+shot, "http://"+l.Addr().String()).CombinedOutput()
	if err != nil {
		t.Fatalf("chromium: %v\n%s", err, out)
	}

	if err := shrink(shot, *picture); err != nil {
		t.Fatal(err)
	}
}

// shrink reduces an image to its 256 most frequent colours.
func shrink(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	full, err := png.Decode(in)
	if err != nil {
		return err
	}

	frequency := map[color.Color]int{}
	var colours color.Palette
	area := full.Bounds()
	for y := range area.Dy() {
		for x := range area.Dx() {
			c := full.At(x, y)
			frequency[c]++
			if frequency[c] == 1 {
				colours = append(colours, c)
			}
		}
	}
	slices.SortStableFunc(colours, func(a, b color.Color) int { return cmp.Compare(frequency[b], frequency[a]) })

	small := image.NewPaletted(area, colours[:min(len(colours), 256)])
	index := map[color.Color]uint8{}
	for _, c := range colours {
		index[c] = uint8(small.Palette.Index(c))
	}
	for y := range area.Dy() {
		for x := range area.Dx() {
			small.SetColorIndex(x, y, index[full.At(x, y)])
		}
	}

	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(out, small); err != nil {
		return err
	}
	return out.Close()
}

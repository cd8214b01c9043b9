package status

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

//go:embed page
var files embed.FS

// assets are the files that the page loads, each under an address that changes with it.
var assets = map[string]asset{
	"page.css": load("page.css", "text/css; charset=utf-8"),
	"page.js":  load("page.js", "text/javascript; charset=utf-8"),
	"icon.svg": load("icon.svg", "image/svg+xml"),
}

type asset struct {
	kind, tag string
	text      []byte
}

func load(name, kind string) asset {
	text, err := files.ReadFile("page/" + name)
	if err != nil {
		panic(err) // it is embedded
	}
	return asset{kind, tagOf(text), text}
}

func tagOf(text []byte) string {
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"after":     func(prefix, s string) string { return strings.TrimPrefix(s, prefix) },
	"asset":     func(name string) string { return "?asset=" + name + "&v=" + assets[name].tag },
	"class":     className,
	"clip":      overview.Clip,
	"forever":   func(at int64) bool { return at == store.Forever },
	"laneAt":    func(n int) int { return 4 + 14*n },
	"lanesHigh": func(l []lane) int { return 4 + 14*len(l) },
	"leaseEnd":  func(r store.UnfinishedRun, now int64) int64 { return cmp.Or(r.End, now+r.Left.Milliseconds()) },
	"minus":     func(a, b int) int { return a - b },
	"outside":   onlyAsked,
	"runner":    func(holder string) string { instance, _ := runner(holder); return instance },
	"span":      span,
	"status":    overview.StatusOf,
	"takenBy":   func(r *row, byHand bool) string { return takenBy(&r.Job, byHand) },
	"time":      timeTag,
}).ParseFS(files, "page/*.html"))

// timeTag shows a time in UTC; the script shows it in the reader's zone.
func timeTag(ms int64) template.HTML {
	at := store.Time(ms)
	return template.HTML(at.Format(`<time datetime="2006-01-02T15:04:05.000Z">2006-01-02 15:04:05 UTC</time>`)) // digits alone
}

// policy allows the page's own files and nothing else: no script or style of a job's text, no
// other host, no frame of another site around it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'self'"

// ServeHTTP looks at the query alone, so that the page works below any path.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Content-Security-Policy", policy)
	head.Set("X-Content-Type-Options", "nosniff")
	// Without a referrer browsers send the origin "null" with a form, which the guard refuses.
	head.Set("Referrer-Policy", "same-origin")
	query := r.URL.Query()
	if name := query.Get("asset"); name != "" {
		serveAsset(w, r, assets[name])
		return
	}
	head.Set("Cache-Control", "private, no-cache")
	head.Set("Vary", "Cookie, Authorization")
	who := h.opts.Visitor(r)
	if who.May&Look == 0 {
		h.fail(w, r, who, http.StatusForbidden, "You may not see this page. The service decides who may: status.Options.Visitor.")
		return
	}
	if job := query.Get("job"); job != "" {
		if err := store.CheckName("job", job); err != nil {
			h.fail(w, r, who, http.StatusNotFound, err.Error())
			return
		}
	}
	switch {
	case r.Method == http.MethodPost:
		if err := h.guard.Check(r); err != nil {
			h.opts.Logger.Warn("status page: refused a form of another site", "visitor", who.Name, "error", err)
			h.fail(w, r, who, http.StatusForbidden, "This form came from another site, and nothing was changed. Open the page anew, and ask from there. If that does not help, a proxy before the service changes the header Host: let it pass that on as it came.")
			return
		}
		h.act(w, r, who, query)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		head.Set("Allow", "GET, HEAD, POST")
		h.fail(w, r, who, http.StatusMethodNotAllowed, "This page takes GET and POST.")
	case query.Get("do") != "":
		h.ask(w, r, who, query, http.StatusOK, "")
	case query.Get("job") != "":
		h.job(w, r, who, query)
	default:
		h.list(w, r, who, query)
	}
}

func serveAsset(w http.ResponseWriter, r *http.Request, a asset) {
	if a.text == nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", a.kind)
	w.Header().Set("ETag", `"`+a.tag+`"`)
	w.Header().Set("Cache-Control", "public, max-age=604800")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(a.text))
}

// answer sends a page, or what it shows as JSON.
func (h *handler) answer(w http.ResponseWriter, r *http.Request, status int, p *page) {
	var out bytes.Buffer
	head := w.Header()
	if r.URL.Query().Get("format") == "json" {
		head.Set("Content-Type", "application/json")
		e := json.NewEncoder(&out)
		e.SetIndent("", "  ")
		if err := e.Encode(p.json); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
	} else {
		head.Set("Content-Type", "text/html; charset=utf-8")
		now := p.Now
		p.Now = 0 // the clock goes on, but that is no change
		if err := templates.ExecuteTemplate(&out, "page", p); err != nil {
			h.opts.Logger.Error("status page", "error", err)
			http.Error(w, "the page could not be made: "+err.Error(), http.StatusInternalServerError)
			return
		}
		tag := `W/"` + tagOf(out.Bytes()) + `"`
		head.Set("ETag", tag)
		head.Set("Store-Time", strconv.FormatInt(now, 10))
		if status == http.StatusOK && r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		text := bytes.Replace(out.Bytes(), []byte(`data-now="0"`), fmt.Appendf(nil, `data-now="%d"`, now), 1)
		out = *bytes.NewBuffer(text)
	}
	head.Set("Content-Length", strconv.Itoa(out.Len()))
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		_, _ = w.Write(out.Bytes()) // who has gone needs no answer
	}
}

// fail says in a page, or in JSON, why there is none.
func (h *handler) fail(w http.ResponseWriter, r *http.Request, who Visitor, status int, why string) {
	p := &page{Title: h.opts.Title, Visitor: who, Error: why, Now: time.Now().UnixMilli(), Self: "?", JSON: "?format=json"}
	p.json = map[string]string{"error": why}
	h.answer(w, r, status, p)
}

// link is an address of this page.
func link(pairs ...string) string {
	v := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			v.Set(pairs[i], pairs[i+1])
		}
	}
	return "?" + v.Encode()
}

// className is a state as the style sheet calls it.
func className(state string) string { return strings.ReplaceAll(state, " ", "-") }

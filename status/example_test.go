package status_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/status"
)

// This example mounts a read-only page, and requests its list of jobs as JSON.
func Example() {
	// A service passes the result of storekit.Open instead of this in-memory store.
	scheduler, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
	if err != nil {
		log.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "report",
		Schedule: core.Every(time.Hour),
		Timeout:  time.Minute,
		Handler:  func(context.Context, core.Run) error { return nil },
	})
	if err != nil {
		log.Fatal(err)
	}

	// Without Options.Visitor, everyone can view the page, but not the errors of runs.
	mux := http.NewServeMux()
	mux.Handle("/jobs/", status.New(scheduler, status.Options{}))

	response := httptest.NewRecorder()
	mux.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/jobs/?format=json", nil))

	var list struct {
		Jobs []struct {
			Name     string `json:"job"`
			Schedule string `json:"schedule"`
		} `json:"jobs"`
	}
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil {
		log.Fatal(err)
	}

	for _, job := range list.Jobs {
		fmt.Printf("%s: %s\n", job.Name, job.Schedule)
	}
	// Output:
	// report: every 1h
}

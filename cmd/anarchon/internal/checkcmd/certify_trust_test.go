package checkcmd

import (
	"os"
	"testing"

	conformancereport "github.com/anarchon-go/anarchon/conformance/report"
)

// The certificate lacks the checks that later releases added for claim-only backends.
func TestCertificateOfAnEarlierReleaseIsAccepted(t *testing.T) {
	const path = "../../../../conformance/report/testdata/0.12.0-claim-only.json"
	c, err := conformancereport.ReadCertificate(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	if _, err := checkCertificate(text, c.Subject.Hash); err != nil {
		t.Errorf("the certificate was rejected: %v", err)
	}
}

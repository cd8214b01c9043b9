package server

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestPageJustAboveMaxAnswerTakesFewQueries(t *testing.T) {
	const items, itemSize = 4110, 2050
	content := make([]byte, items*itemSize)

	limit := 10_000
	queries := 0
	page, err := encodePage(&limit, wrapperspb.Bytes, func() ([]byte, error) {
		queries++
		return content[:min(limit, items)*itemSize], nil
	})
	if err != nil {
		t.Fatal(err)
	}

	if size := proto.Size(page); size > maxAnswer {
		t.Errorf("the page has %d bytes, want at most %d", size, maxAnswer)
	}
	if queries > 3 {
		t.Errorf("the page took %d queries, want at most 3", queries)
	}
}

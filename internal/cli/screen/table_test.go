package screen

import "testing"

func TestTableWrapsItsWidestColumn(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	rows := [][]string{{"3", "The holder freezes past its lease", "ok"}, {"10", "The store restarts", "n/a"}}
	const want = "" +
		"  3   The holder freezes  ok\n" +
		"      past its lease\n" +
		"  10  The store restarts  n/a\n"
	if got := formatTable(rows, 29, true); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestBarsKeepEachValueOnItsSideOfTheLimit(t *testing.T) {
	for name, c := range map[string]struct {
		values []float64
		want   []string
	}{
		"within":      {[]float64{100, 50, 0}, []string{"████████│", "████░░░░│", "░░░░░░░░│"}},
		"just beyond": {[]float64{1000, 1001}, []string{"███████│", "███████│█"}},
		"far beyond":  {[]float64{1, 1e6}, []string{"█│", "█│███████"}},
		"tiny":        {[]float64{1e6, 1}, []string{"████████│", "█░░░░░░░│"}},
	} {
		var bars []Bar
		for _, value := range c.values {
			bars = append(bars, Bar{Value: value})
		}
		for i, row := range drawBars(bars, 10) {
			if row[1] != c.want[i] {
				t.Errorf("%s: the bar of %v is %s, want %s", name, c.values[i], row[1], c.want[i])
			}
		}
	}
}

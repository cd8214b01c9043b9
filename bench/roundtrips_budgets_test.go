package bench

// A budget is the most round trips that an operation may take. A command's count includes connecting.
type budget struct {
	small     int // with 100 jobs
	large     int // with 1,000 jobs
	largeNATS int // the same on NATS, which reads and writes each record with its own request
}

func (b budget) limit(server string, jobs int) int {
	switch {
	case jobs <= 100:
		return b.small
	case server == "nats":
		return b.largeNATS
	}
	return b.large
}

// budgets holds the limits of TestRoundTrips, by operation. At a latency of 20 ms, 50 round trips take
// one second. The limits leave room for a busy machine, but not for one more round trip per job in
// a namespace of 1,000.
var budgets = map[string]budget{
	"cron, first start": {50, 130, 130},
	"cron":              {45, 100, 100},
	"cron -listen":      {50, 150, 150},
	"cron -check":       {0, 0, 0},

	"runs":           {90, 200, 500},
	"runs PATTERN":   {90, 250, 500},
	"runs -overview": {90, 200, 500},
	"runs JOB":       {40, 40, 50},
	"runs -check":    {40, 45, 55},
	"doctor":         {50, 60, 70},
	"doctor -jobs":   {50, 60, 70},
	"plugin info":    {30, 30, 40},

	"pause JOB":       {40, 40, 40},
	"resume JOB":      {45, 45, 45},
	"pause PATTERN":   {80, 250, 250},
	"resume PATTERN":  {80, 250, 250},
	"pause -all":      {80, 250, 250},
	"resume -all":     {80, 250, 250},
	"trigger -failed": {40, 50, 60},
	"close JOB":       {40, 40, 40},
	"forget PATTERN":  {45, 150, 150},
	"prune PATTERN":   {140, 370, 800},

	// These poll until an instance responds, so their counts depend on time.
	"trigger JOB":  {200, 200, 200},
	"stop PATTERN": {200, 250, 250},
	"Stop":         {200, 200, 200},

	"page, first load": {60, 60, 90},
	"page, poll":       {15, 15, 15},
	"page, search":     {25, 30, 40},
	"page, job":        {12, 12, 12},
	"page, JSON":       {15, 15, 15},

	"History":                  {6, 6, 6},
	"Pause":                    {15, 15, 15},
	"Resume":                   {12, 12, 12},
	"PauseAll":                 {70, 250, 250},
	"ResumeAll":                {70, 250, 250},
	"Forget":                   {10, 10, 10},
	"ForgetRemoved":            {25, 150, 150},
	"Prune, nothing to delete": {15, 60, 60},

	// A poll of the running scheduler can add to each of these.
	"Run":              {25, 80, 80},
	"Sync, no change":  {10, 10, 25},
	"Remove, all jobs": {10, 10, 25},
	"Add, all jobs":    {20, 75, 75},
	"RunNow":           {20, 20, 45},
	"shutdown":         {10, 10, 25},
}

<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="conformance of toy, variant default">
  <testsuite name="claim" tests="2" failures="1" errors="0" skipped="0" time="2.500">
    <testcase classname="claim" name="claim/good" time="1.500"></testcase>
    <testcase classname="claim" name="claim/bad" time="1.000">
      <failure message="two &#34;won&#34;� &lt;at once&gt;">claim/bad: fail&#xA;  rule:   R-CLAIM-1: Of all claims of one attempt of a run, from any number of concurrent processes, exactly one is granted.&#xA;  check:  one &amp; only&#xA;  saw:    two &#34;won&#34;� &lt;at once&gt;&#xA;          second line&#xA;  calls: [0.00 .. 1.00 ms] p1 claim -&gt; won&#xA;  files:  claim.bad.story.txt, in the report&#39;s directory&#xA;  usual causes: &lt;many&gt;&#xA;</failure>
    </testcase>
  </testsuite>
  <testsuite name="lease" tests="3" failures="0" errors="1" skipped="2" time="20.000">
    <testcase classname="lease" name="lease/broken" time="20.000">
      <error message="the call has not returned">lease/broken: error&#xA;  rule:   R-CLAIM-1: Of all claims of one attempt of a run, from any number of concurrent processes, exactly one is granted.&#xA;  check:  one &amp; only&#xA;  saw:    the call has not returned&#xA;</error>
    </testcase>
    <testcase classname="lease" name="lease/skipped" time="0.000">
      <skipped message="the plugin declares no history">lease/skipped: skip&#xA;  rule:   R-CLAIM-1: Of all claims of one attempt of a run, from any number of concurrent processes, exactly one is granted.&#xA;  check:  one &amp; only&#xA;  saw:    the plugin declares no history&#xA;</skipped>
    </testcase>
    <testcase classname="lease" name="lease/off" time="0.000">
      <skipped message="not selected">lease/off: disabled&#xA;  rule:   R-CLAIM-1: Of all claims of one attempt of a run, from any number of concurrent processes, exactly one is granted.&#xA;  check:  one &amp; only&#xA;  saw:    not selected&#xA;</skipped>
    </testcase>
  </testsuite>
  <testsuite name="verdict" tests="1" failures="1" errors="0" skipped="0" time="0">
    <testcase classname="verdict" name="expected checks" time="0">
      <failure message="FAIL: plugin toy 1.2.3 on Toy 3, lease, variant default, seed 9223372036854775809: 1 passed, 1 failed, 1 with an error, 1 not applicable, 1 not selected in 25s; not all checks were selected, so this is no verdict on the backend">claim/bad: fail&#xA;lease/broken: error&#xA;lease/gone: expected, but did not run</failure>
    </testcase>
  </testsuite>
</testsuites>

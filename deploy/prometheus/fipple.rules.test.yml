# promtool test rules fipple.rules.test.yml
rule_files: [fipple.rules.yml]
evaluation_interval: 15s
tests:
  - name: a takeover of ten seconds raises no alert, and a switch without a node does
    interval: 15s
    input_series:
      - series: 'fipple_switch_attached{switch="fs1", instance="a"}'
        values: '1 0 0 0 0 0 0 0'
      - series: 'fipple_switch_attached{switch="fs1", instance="b"}'
        values: '0 1 1 0 0 0 0 0'
    alert_rule_test:
      - { eval_time: 30s, alertname: FippleSwitchUnattended }
      - eval_time: 90s
        alertname: FippleSwitchUnattended
        exp_alerts:
          - exp_labels: { severity: critical, switch: fs1 }
            exp_annotations:
              summary: "No node controls fs1"
              description: >-
                New calls go to the fallback of the switch. `fipple switches` shows the reason, and
                `fipple switch check fs1` how to fix it.

  - name: a cluster whose nodes are all dead raises a critical alert, and one dead node does not
    interval: 1m
    input_series:
      - series: 'up{job="fipple", instance="a"}'
        values: '1 0 0 0 0 0 0'
      - series: 'up{job="fipple", instance="b"}'
        values: '1 1 1 0 0 0 0'
      - series: 'fipple_switch_attached{switch="fs1", instance="b"}'
        values: '1 1 1 stale'
    alert_rule_test:
      - { eval_time: 2m30s, alertname: FippleClusterGone }
      - eval_time: 5m
        alertname: FippleClusterGone
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No node answers"
              description: >-
                New calls go to the fallback of their switch. Start the nodes: `systemctl status
                fipple` on each machine shows why its node has stopped.

  - name: leases that are not renewed raise an alert at Prometheus' default interval
    interval: 1m
    input_series:
      - series: 'fipple_lease_renewals_failed_total{switch="fs1", instance="a"}'
        values: '0 30 60 90'
    alert_rule_test:
      - eval_time: 2m
        alertname: FippleLeasesNotRenewed
        exp_alerts:
          - exp_labels: { severity: critical, switch: fs1, instance: a }
            exp_annotations:
              summary: "fs1 will soon send waiting callers to its fallback"
              description: >-
                The nodes renew their leases on the switch every second, and these renewals fail.
                Check the CPU load of the switch, and the network to it.

  - name: a split network raises an alert, and a dead node alone does not
    interval: 15s
    input_series:
      - series: 'fipple_members{state="alive", instance="a"}'
        values: '3 2 2 2 2 2 2 2 2 2 2 2'
      - series: 'fipple_members{state="alive", instance="b"}'
        values: '3 2 2 2 2 2 2 2 2 2 2 2'
      - series: 'fipple_members{state="alive", instance="c"}'
        values: '3 stale _ _ _ _ 1 1 1 1 1 1'
    alert_rule_test:
      - { eval_time: 75s, alertname: FippleNodesDisagree }
      - eval_time: 165s
        alertname: FippleNodesDisagree
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Nodes see different members alive"
              description: >-
                The network between the nodes is split, and each part works on its own. Run
                `fipple members` on both sides to see which nodes are cut off, and check that
                7400/udp is open between them.

  - name: only the fence that the attached node reports counts
    interval: 15s
    input_series:
      - series: 'fipple_switch_attached{switch="fs1", instance="a"}'
        values: '1x40'
      - series: 'fipple_switch_fence{switch="fs1", instance="a"}'
        values: '2x40'
      - series: 'fipple_switch_attached{switch="fs1", instance="b"}'
        values: '0x40'
      - series: 'fipple_switch_fence{switch="fs1", instance="b"}'
        values: '0x40'
    alert_rule_test:
      - { eval_time: 9m, alertname: FippleSwitchPoorlyFenced }

  - name: a full disk and a wrong clock raise alerts
    interval: 1m
    input_series:
      - series: 'fipple_document_writes_refused{instance="a"}'
        values: '0 1 1 1 1 1 1 1 1'
      - series: 'fipple_clock_skew_seconds{instance="b"}'
        values: '-7200x10'
      - series: 'fipple_clock_skew_seconds{instance="a"}'
        values: '0.2x10'
    alert_rule_test:
      - eval_time: 3m
        alertname: FippleDocumentsNotWritten
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations:
              summary: "a cannot write documents to its disk"
              description: >-
                The disk is full, read-only or broken. Calls continue, documents can still be read,
                and other nodes accept writes.
      - eval_time: 6m
        alertname: FippleClockOff
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations:
              summary: "The clock of b is more than a minute off"
              description: >-
                Set the clock, and turn on NTP. Until then the node uses the clocks of the members
                that it can reach.

  - name: a certificate that is not renewed raises an alert 48 hours before it expires
    interval: 1m
    input_series:
      - series: 'fipple_certificate_expiry_timestamp_seconds{instance="a"}'
        values: '201600x600'
    alert_rule_test:
      - { eval_time: 7h45m, alertname: FippleCertificateNotRenewed }
      - eval_time: 8h30m
        alertname: FippleCertificateNotRenewed
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "The certificate of a expires in less than 48 hours"
              description: >-
                A full member should have renewed it by now. `fipple status` on that node shows the
                reason. Once the certificate has expired, other nodes may refuse this one.

  - name: a path that is down raises one alert, whichever node reports it
    interval: 1m
    input_series:
      - series: 'fipple_probe_up{instance="a", probe="probe-switches", path="x~y"}'
        values: '1 0 stale'
      - series: 'fipple_probe_up{instance="b", probe="probe-switches", path="x~y"}'
        values: '_ _ 0 0'
    alert_rule_test:
      - { eval_time: 1m, alertname: FipplePathDown }
      - eval_time: 2m
        alertname: FipplePathDown
        exp_alerts:
          - exp_labels: { severity: critical, probe: probe-switches, path: x~y }
            exp_annotations:
              summary: "The test calls of probe-switches fail"
              description: "`fipple probes` shows the path and the reason."

  - name: a healthy branch that Prometheus cannot scrape raises no alert
    interval: 1m
    input_series:
      - &full_member
        series: 'fipple_node_info{instance="a", node="1", role="full"}'
        values: '1x20'
      - &notices
        series: 'fipple_notices{instance="a", severity="critical"}'
        values: '0x20'
      - &scraped
        series: 'up{job="fipple", instance="a"}'
        values: '1x20'
      - series: 'up{job="fipple", instance="shop"}'
        values: '0x20'
      - series: 'fipple_switch_attached{switch="shop", instance="a"}'
        values: '0x20'
    promql_expr_test:
      - { eval_time: 10m, expr: ALERTS }

  - name: without notices, a standby raises no alert, and a warning says what is missing
    interval: 1m
    input_series:
      - *full_member
      - *scraped
      - series: 'fipple_switch_attached{switch="shop", instance="a"}'
        values: '0x20'
      - series: 'fipple_switch_state{switch="shop", state="standby", instance="a"}'
        values: '1x20'
    promql_expr_test:
      - eval_time: 10m
        expr: &firing count by (alertname, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="FippleNoticesUnknown", severity="warning"}', value: 1 }

  - name: a dead trunk raises one alert that names it, also while its notice outlasts it
    interval: 1m
    input_series:
      - *full_member
      - *notices
      - *scraped
      - series: 'fipple_trunk_up{instance="a", switch="hq", gateway="g", trunk="telco"}'
        values: '1 0 0 0 1 1'
      - series: 'fipple_notice{instance="a", key="carriers", kind="carriers", severity="warning"}'
        values: '_ 1 1 1 1 stale'
    alert_rule_test:
      - { eval_time: 3m, alertname: FippleNotice }
      - eval_time: 3m
        alertname: FippleTrunkDown
        exp_alerts:
          - exp_labels: { severity: warning, switch: hq, gateway: g, trunk: telco }
            exp_annotations:
              summary: "Trunk telco is down on hq"
              description: "Calls use another route, or fail. `fipple carriers` shows the reason."
    promql_expr_test:
      - { eval_time: 4m30s, expr: ALERTS }

  - name: a notice raises one alert however many nodes report it, and an account's warning none
    interval: 1m
    input_series:
      - series: 'fipple_notice{instance="a", kind="sip_down", severity="critical", switch="hq"}'
        values: '1 1'
      - series: 'fipple_notice{instance="b", kind="sip_down", severity="critical", switch="hq"}'
        values: '1 1'
      - series: 'fipple_notice{instance="a", kind="mailbox_full", severity="warning", account="x"}'
        values: '1 1'
    alert_rule_test:
      - eval_time: 1m
        alertname: FippleNotice
        exp_alerts:
          - exp_labels: { severity: critical, kind: sip_down, switch: hq }
            exp_annotations:
              summary: "Notice sip_down on hq"
              description: "`fipple notices` shows the cause, the effect and the remedy."

  - name: each notice raises exactly one alert, also for a node that is not scraped
    interval: 1m
    input_series:
      - *full_member
      - *notices
      - *scraped
      - series: 'fipple_notice{kind="node_down", severity="warning", node="2"}'
        values: '1x20'
      - series: 'fipple_notice{kind="switch_down", severity="critical", switch="shop"}'
        values: '1x20'
      - series: 'fipple_notice{kind="probe", severity="warning", key="probe//all/x~y"}'
        values: '1x20'
      - series: 'fipple_probe_up{instance="a", probe="all", path="x~y"}'
        values: '0x20'
      - series: 'fipple_notice{kind="storage", severity="critical", node="3"}'
        values: '1x20'
      - series: 'fipple_notice{kind="certificate", severity="warning", node="3"}'
        values: '1x20'
      - series: 'fipple_notice{kind="clock", severity="warning", node="3"}'
        values: '1x20'
      - series: 'fipple_notice{kind="clock", severity="warning", node="1"}'
        values: '1x20'
      - series: 'fipple_clock_skew_seconds{instance="a"}'
        values: '100x20'
      - series: 'fipple_notice{kind="switch_scripts", severity="warning", switch="mill"}'
        values: '1x20'
      - series: 'fipple_notice{kind="carriers", severity="warning"}'
        values: '1x20'
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="FippleNodeGone", severity="warning"}', value: 1 }
          - { labels: '{alertname="FippleSwitchUnattended", severity="critical"}', value: 1 }
          - { labels: '{alertname="FipplePathDown", severity="warning"}', value: 1 }
          - { labels: '{alertname="FippleDocumentsNotWritten", severity="critical"}', value: 1 }
          - { labels: '{alertname="FippleCertificateNotRenewed", severity="warning"}', value: 1 }
          - { labels: '{alertname="FippleClockOff", severity="warning"}', value: 2 }
          - { labels: '{alertname="FippleNotice", severity="warning"}', value: 2 }
      - eval_time: 10m
        expr: count(ALERTS{probe="all", path="x~y"})
        exp_samples: [{ labels: '{}', value: 1 }]

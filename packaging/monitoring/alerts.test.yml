# 'promtool test rules' runs this: a healthy node raises nothing, and each fault its own alert.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="jurat",instance="a"}', values: 1x90}
      - {series: 'jurat_has_quorum{instance="a"}', values: 1x90}
      - {series: 'jurat_log_size{instance="a"}', values: 0+5x90}
      - {series: 'jurat_certified_size{instance="a"}', values: 0+5x90}
      - {series: 'jurat_changing_view{instance="a"}', values: 0 0 1 0x87}
      - {series: 'jurat_member_connected{instance="a",member="b"}', values: 1x90}
      - {series: 'jurat_member_lag{instance="a",member="b"}', values: 0x90}
      - {series: 'jurat_evidence_files{instance="a"}', values: 0x90}
      - {series: 'jurat_damaged_reads_total{instance="a"}', values: 0x90}
      - {series: 'jurat_publish_lag_seconds{instance="a"}', values: 2x90}
      - {series: 'jurat_bad_entries_total{instance="a"}', values: 0x90}
      - {series: 'jurat_links_total{instance="a",event="incompatible"}', values: 0x90}
      - {series: 'jurat_links_total{instance="a",event="other_network"}', values: 0x90}
      - {series: 'jurat_build_info{job="jurat",instance="a",version="0.1.0"}', values: 1x90}
      - {series: 'jurat_build_info{job="jurat",instance="b",version="0.1.0"}', values: 1x90}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 90m, exp_samples: [{labels: '{}', value: 0}]}

  - interval: 1m
    input_series:
      - {series: 'up{job="jurat",instance="a"}', values: 0x90}
      - {series: 'jurat_has_quorum{instance="b"}', values: 0x90}
      - {series: 'jurat_log_size{instance="b"}', values: 9x90}
      - {series: 'jurat_certified_size{instance="b"}', values: 8x90}
      - {series: 'jurat_changing_view{instance="b"}', values: 1x90}
      - {series: 'jurat_left_out{instance="c"}', values: 1x90}
      - {series: 'jurat_member_connected{instance="b",member="a"}', values: 0x90}
      - {series: 'jurat_member_lag{instance="b",member="a"}', values: 17x90}
      - {series: 'jurat_evidence_files{instance="b"}', values: 1x90}
      - {series: 'jurat_damaged_reads_total{instance="b"}', values: 1x90}
      - {series: 'jurat_publish_lag_seconds{instance="b"}', values: 0+60x90}
      - {series: 'jurat_mirror_forks{instance="b",log="x"}', values: 1x90}
      - {series: 'jurat_mirror_last_success_seconds{instance="b",log="x"}', values: 0x90}
      - {series: 'jurat_bad_entries_total{instance="b"}', values: 0+1x90}
      - {series: 'jurat_passed_on_total{instance="b",outcome="unverified"}', values: 0+1x90}
      - {series: 'jurat_links_total{instance="b",event="incompatible"}', values: 0+1x90}
      - {series: 'jurat_links_total{instance="b",event="other_network"}', values: 0+1x90}
      - {series: 'jurat_build_info{job="jurat",instance="a",version="0.1.0"}', values: 1x90}
      - {series: 'jurat_build_info{job="jurat",instance="b",version="0.2.0"}', values: 1x90}
    promql_expr_test:
      # All seventeen.
      - expr: count(count by (alertname) (ALERTS{alertstate="firing"}))
        eval_time: 90m
        exp_samples: [{labels: '{}', value: 17}]

  - name: a busy log is a few entries ahead of its cosignatures at every scrape
    interval: 1m
    input_series:
      - {series: 'jurat_log_size{instance="a"}', values: 10+5000x20}
      - {series: 'jurat_certified_size{instance="a"}', values: 0+5000x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}

  - name: a member that is left out is no stuck view change
    interval: 1m
    input_series:
      - {series: 'jurat_changing_view{instance="a"}', values: 1x20}
      - {series: 'jurat_left_out{instance="a"}', values: 1x20}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 20m, exp_samples: [{labels: '{alertname="JuratLeftOut"}', value: 1}]}

  - name: a waiting vote is reported until it is cast
    interval: 1m
    input_series:
      - {series: 'jurat_waiting_votes{instance="a"}', values: 1x90 0x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="JuratVoteWaits",alertstate="firing"})', eval_time: 70m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: ALERTS, eval_time: 110m, exp_samples: []}

  - name: a rejoin is reported for a day
    interval: 1m
    input_series:
      - {series: 'jurat_member_rejoins{instance="a",member="b"}', values: 0x10 1x1600}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="JuratMemberRejoined"})', eval_time: 20h, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: ALERTS, eval_time: 26h, exp_samples: []}

  - name: a single bad message raises an alert, which ends
    interval: 1m
    input_series:
      - {series: 'jurat_consensus_refused_total{instance="a",reason="BadSignature"}', values: _x20 1x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="JuratFaultyMember"})', eval_time: 25m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: ALERTS, eval_time: 40m, exp_samples: []}

  - name: one scraped node shows that another member runs another version
    interval: 1m
    input_series:
      - {series: 'jurat_build_info{job="jurat",instance="a",version="0.1.0"}', values: 1x90}
      - {series: 'jurat_member_build{job="jurat",instance="a",member="b",version="0.2.0"}', values: 1x90}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="JuratVersionsDiffer"})', eval_time: 90m, exp_samples: [{labels: '{}', value: 1}]}

  - name: a disk that fills steadily is reported days before its reserve
    interval: 1m
    input_series:
      - {series: 'jurat_disk_free_bytes{instance="a"}', values: 4000-1x60}
      - {series: 'jurat_disk_reserve_bytes{instance="a"}', values: 1000x60}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS)', eval_time: 60m, exp_samples: [{labels: '{alertname="JuratDiskFilling"}', value: 1}]}

  - name: one step of the rounded free space is no trend
    interval: 1m
    input_series:
      - {series: 'jurat_disk_free_bytes{instance="a"}', values: 1800x1440 1700x720}
      - {series: 'jurat_disk_reserve_bytes{instance="a"}', values: 500x2160}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[36h])', eval_time: 36h, exp_samples: []}

  - name: a problem that lasts calls a person, and a restart does not
    interval: 1m
    input_series:
      - {series: 'jurat_problems{instance="a"}', values: 1x2 0x10 1x30}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 20m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="JuratNeedsPerson",alertstate="firing"})', eval_time: 35m, exp_samples: [{labels: '{}', value: 1}]}

# SPDX-License-Identifier: LGPL-2.1-or-later
# These tests have a suite of their own, because they need a PostgreSQL server.
# What takes minutes is left to the suite `long`.
cluster_tests = {'cluster': [], 'cluster-jobs': [], 'cluster-suites': []}
if get_option('b_sanitize') == 'none'
  cluster_tests = {'cluster': [], 'cluster-jobs': ['LeaderTest', 'LateRequestTest', 'MoveTest.test_a_takeover_during_the_join_loses_no_held_job',
      'CeleryTest.test_a_revocation_reaches_a_worker_on_another_machine'],
    'cluster-clocks': [], 'cluster-guarantees': [], 'cluster-docs': [],
    'cluster-setups': ['PoolerTest', 'DumpTest', 'LaterStepTest']}
endif
foreach name, cases : cluster_tests + {'cluster-inbox': [], 'cluster-joining': [], 'cluster-timed': [], 'cluster-upgrade': [],
  'cluster-when': ['PriorityTest', 'CalendarTest']}
  test(name, python,
    args: [files('test-' + name + '.py'), cases],
    env: test_env,
    depends: [headwayd_exe, headway_exe, get_variable('failing_disk', []), get_variable('suspend', [])],
    suite: 'cluster',
    protocol: 'tap',
    timeout: 300,
  )
endforeach

long_cluster_env = test_env
long_cluster_env.set('HEADWAY_LONG', '1')
# name: the cases that `make check` leaves out or runs smaller; none for all
foreach name, cases : {
    'cluster-faults': ['AheadTest', 'CutTest', 'MissedMoveTest', 'OrderTest'],
    'cluster-failover': ['AwayTest', 'FailoverTest'],
    'cluster-guarantees': [],
    'cluster-inbox': ['InboxTest', 'RowsAreJobsTest.test_other_topics_pass_a_flood_in_their_order'],
    'cluster-jobs': ['LeaderTest.test_jobs_that_share_a_row_survive_their_leader', 'LateRequestTest', 'MoveTest', 'BoundsTest', 'CeleryTest',
      'LoadBalancerTest'],
    'cluster-setups': [],
    'cluster-suites': [],
    'cluster-upgrade': [],
    'cluster-when': ['ReleaseTest'],
  }
  test(name + '-long', python,
    args: [files('test-' + name.replace('failover', 'faults') + '.py'), cases],
    env: long_cluster_env,
    depends: [headwayd_exe, headway_exe],
    suite: 'long',
    protocol: 'tap',
    # These two judge how long a failover takes.
    kwargs: name in ['cluster-failover', 'cluster-guarantees'] ? alone : {},
    timeout: 3600,
  )
endforeach
